"""Generates histories of the store with transactions: small ones of any shape, and long ones whose verdict is known."""

from __future__ import annotations

import heapq
from collections.abc import Iterator, Mapping, Sequence
from random import Random

from tester.porcupine import KvOutput, Operation, TxnInput

_MEAN_DELAY = 1000


class _Store:
    """A correct store, and a history in which each operation has a client of its own."""

    def __init__(self) -> None:
        self.entries: dict[str, tuple[str, int]] = {}
        self.history: list[Operation] = []

    def versions(self, *keys: str) -> dict[str, int]:
        return {key: self.entries.get(key, ("", 0))[1] for key in keys}

    def read(self, key: str) -> KvOutput:
        return KvOutput("OK", *self.entries[key]) if key in self.entries else KvOutput("NO_KEY")

    def apply(self, asked: TxnInput) -> KvOutput:
        expected = dict(asked.expected)
        if self.versions(*expected) != expected:
            return KvOutput("STALE")
        self.entries |= {key: (value, expected[key] + 1) for key, value in asked.writes}
        return KvOutput("COMMITTED")

    def record(self, asked: TxnInput, call: float, told: KvOutput | None = None, end: float | None = None) -> None:
        self.history.append(Operation(len(self.history), asked, call, told, None if told is None else end))


def _commit(expected: Mapping[str, int], written: Sequence[str] = (), value: str = "v") -> TxnInput:
    return TxnInput("commit", expected=tuple(expected.items()), writes=tuple((key, value) for key in written))


def small_history(draw: Random, length: int) -> list[Operation]:
    """Has repeated requests, equal values and times, guessed versions and lost answers. Some answers are wrong."""
    generator = _SmallHistory(draw, length)
    for at in range(length):
        generator.add_operation(at)
    return draw.sample(generator.store.history, length)


class _SmallHistory:
    """Draws the shape of one history, and then its operations."""

    def __init__(self, draw: Random, length: int) -> None:
        self.store = _Store()
        self._draw = draw
        self._length = length
        self._commits: list[TxnInput] = []
        self._keys = "wxyz"[: draw.randint(1, 4)]
        self._values = draw.choice(["a", "a", "ab", "abcdef"])
        self._lost_share = draw.choice([0.2, 0.5, 0.9])
        self._spread = draw.choice([0, 1, 3, 6])
        self._wrong_share = draw.choice([1, 2]) / length

    def add_operation(self, at: int) -> None:
        draw = self._draw
        op = draw.choice(["get", "put", "commit", "commit", "commit"])
        expected = self._guess_versions(op)
        written = self._written_among(list(expected), op)
        value = draw.choice(self._values)
        # The store runs a get or a put as a commit on one key. The request and answer are translated afterwards.
        asked = _commit(expected, written, value)
        if op == "commit":
            asked = self._new_or_repeated(asked)
        is_lost = draw.random() < (self._lost_share if asked.writes else 0.1)
        told = KvOutput("STALE") if is_lost and draw.random() < 0.5 else self.store.apply(asked)
        if is_wrong := draw.random() < self._wrong_share:
            told = KvOutput(draw.choice(["STALE", "STALE", "COMMITTED"]))
        if op == "get":
            [key] = expected
            asked = TxnInput(op, key)
            told = KvOutput("OK", value, draw.randint(0, 2)) if is_wrong else self.store.read(key)
        elif op == "put":
            [key] = expected
            asked = TxnInput(op, key, value, expected[key])
            told = self._answer_to_put(told)
            is_lost &= draw.random() < 0.7
        self._record(asked, told, at, is_lost=is_lost)

    def _guess_versions(self, op: str) -> dict[str, int]:
        """Chooses the keys of an operation, and for each a version that is usually the current one."""
        count = self._draw.randint(1, min(3, len(self._keys))) if op == "commit" else 1
        versions = self.store.versions(*self._draw.sample(self._keys, count))
        return {key: version + self._draw.choice([0] * 9 + [-1, -1, 1]) for key, version in versions.items()}

    def _written_among(self, keys: list[str], op: str) -> list[str]:
        if op == "commit":
            return [key for key in keys if self._draw.random() < 0.6]
        return keys if op == "put" else []

    def _new_or_repeated(self, commit: TxnInput) -> TxnInput:
        if self._commits and self._draw.random() < 0.2:
            commit = self._draw.choice(self._commits)
        self._commits.append(commit)
        return commit

    def _answer_to_put(self, answer_to_commit: KvOutput) -> KvOutput:
        if self._draw.random() < self._lost_share:
            return KvOutput("MAYBE")
        return KvOutput("VERSION" if answer_to_commit.err == "STALE" else "OK")

    def _record(self, asked: TxnInput, told: KvOutput, at: int, *, is_lost: bool) -> None:
        instant = at
        if self._draw.random() < self._wrong_share:
            instant += self._draw.randint(-6, 6)
        call = instant - self._draw.randint(0, self._length if is_lost else self._spread)
        end = instant + self._draw.randint(0, self._spread)
        self.store.record(asked, call, None if is_lost else told, end)


def formula_history(clauses: Sequence[Sequence[int]]) -> list[Operation]:
    """A history that is legal exactly if a formula in conjunctive normal form is satisfiable.

    Each literal is an unanswered commit that excludes its opposite. Each clause is a refusal that needs one of them.
    """
    store = _Store()
    for literal in sorted({each for clause in clauses for each in clause}):
        keys = [str(literal), f"variable {abs(literal)}"]
        store.record(_commit(store.versions(*keys), keys), 0)
    for clause in clauses:
        store.record(_commit(store.versions(*map(str, clause))), 1, KvOutput("STALE"), 2)
    return store.history


FAULTS = {
    "lost update": "Xy+ Xz+",
    "stale read": "X+ x+",
    "write skew": "Xy+ xY+",
    "half of a repeated commit": "XY? XY? x'+ y+",
    "half of either commit": "XY? XZ? x'+ yz+",
    "stale read of either commit": "Xy? Xz? x'+ x+",
    "refusal for a commit that never happened": "XY? x- y+",
    "refusals for both of two rivals": "XZ? YZ? x- y-",
    "refusals for a write skew": "Xy? xY? x- y-",
    "refusals for two of three rivals": "Xyz? xYz? xyZ? xy- yz- xz-",
}
"""Commits on three keys, one after the other, that are illegal if nothing else writes these keys meanwhile.

A commit expects the version that a key had before the first of them, or the next one if the key has a prime. It writes
the keys in capitals. It ends in COMMITTED (+), in STALE (-), or without an answer (?).
"""


def long_history(
    draw: Random, *, clients: int, keys: int, length: int, lost: float = 0.1, fault: str | None = None
) -> list[Operation]:
    """Clients read up to three keys, and commit some of them. The history is legal unless it has one of `FAULTS`.

    The share `lost` of the commits gets no answer. These take effect at once, much later or never, and half of them are
    sent again. In some histories all values are equal, or clients know the versions without a get.
    """
    store, names = _Store(), [f"k{number}" for number in range(keys)]
    values, reads = draw.choice([1, 3, 10**9]), draw.choice([0.2, 1, 1])

    def delay() -> int:
        return 1 + int(draw.expovariate(1 / _MEAN_DELAY))

    def late(asked: TxnInput) -> Iterator[int]:
        store.apply(asked)
        yield from ()

    def client(end: int) -> Iterator[int]:
        """Yields the instant of each effect."""
        while True:
            expected = store.versions(*draw.sample(names, draw.randint(1, 3)))
            for key in list(expected) if draw.random() < reads else ():
                yield (instant := end + delay())
                expected |= store.versions(key)
                store.record(TxnInput("get", key), end + 1, store.read(key), end := instant + delay())
            asked = _commit(expected, [key for key in expected if draw.random() < 0.7], f"v{draw.randrange(values)}")
            while True:
                yield (instant := end + delay())
                call, end = end + 1, instant + delay()
                if draw.random() >= lost:
                    store.record(asked, call, store.apply(asked), end)
                    break
                store.record(asked, call)
                if draw.random() < 0.7:
                    when = instant + draw.choice([0, 0, 10 * delay()])
                    heapq.heappush(due, (when, -len(store.history), late(asked)))
                if draw.random() < 0.5:
                    break

    due = [(0, number, client(0)) for number in range(clients)]
    fault_at = draw.randrange(length // 10, length * 9 // 10)
    while len(store.history) < length:
        now, number, process = heapq.heappop(due)
        if (following := next(process, None)) is not None:
            heapq.heappush(due, (following, number, process))
        if fault and len(store.history) >= fault_at and due[0][0] > now:
            _add_fault(store, FAULTS[fault], draw.sample(names, 3), now)
            fault = None
    return sorted(store.history, key=lambda each: each.call_time)


def _add_fault(store: _Store, script: str, keys: Sequence[str], now: int) -> None:
    """Runs a script between `now` and `now + 1`, amid the clients' operations, and on their keys.

    No client's commit can explain it. A commit before it makes new versions, and the script's last commits leave them
    behind before any client has seen them, so no client expects them.
    """
    store.record(first := _commit(store.versions(*keys), keys), now + 0.01, store.apply(first), now + 0.02)
    start, named = store.versions(*keys), dict(zip("xyz", keys, strict=True))
    for place, word in enumerate(script.split(), 1):
        expected = {key: start[key] for it, key in named.items() if it in word.lower()}
        for it, key in named.items():
            if f"{it}'" in word:
                expected[key] += 1
        asked = _commit(expected, [key for it, key in named.items() if it.upper() in word])
        told = {"+": KvOutput("COMMITTED"), "-": KvOutput("STALE"), "?": None}[word[-1]]
        store.record(asked, now + place / 10, told, now + place / 10 + 0.05)
    for key in keys:  # unanswered, so that they do not reveal who wrote the next versions
        store.record(last := _commit({key: start[key]}, [key]), now + 0.9)
        store.apply(last)
