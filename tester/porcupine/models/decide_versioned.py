"""Decides exactly whether the history of one key with versions is linearizable.

It takes O(n log n), however many clients there are and however many puts have an unknown outcome.

Let t[v] be the instant at which version v becomes v+1. The operations give four kinds of constraints on these instants:

    order       t[v-1] <= t[v]
    bounds      low <= t[v] <= high     An operation that saw version v took effect after t[v-1] and before t[v]. A
                                        successful put at version v took effect at t[v].
    choices     t[v] lies within one of the puts at version v with an unknown outcome. If nobody has seen a later
                version, t[v] may also be infinite: version v was never replaced.
    clauses     t[v] > end implies t[v-1] >= start, for a put at version v over [start, end] that found another version

For each kind, the componentwise minimum of two solutions is a solution too. So if there is any solution, there is a
least one. To find it, each t[v] starts at -infinity and is lifted only as far as the constraints demand. No solution
has an earlier instant. If an instant is lifted above its upper bound, there is no solution, and the operations behind
the two bounds explain why.

Values need no search. Each version is made by one put, so every operation that sees it must see what that put wrote.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from math import inf, nextafter
from typing import Any

from tester.porcupine.evidence.explain import where
from tester.porcupine.model import Decision, Finding
from tester.porcupine.operation_timeline import Operation, end_of

type _Describe = Callable[[Any, Any], str]
type _Interval = tuple[float, float, int]
"""(call, return, operation)."""

_REFUSED = frozenset(("VERSION", "NO_KEY"))


@dataclass(frozen=True, slots=True)
class _Conflict:
    """Why there is no solution.

    Attributes:
        low: the operation that cannot be placed, or the one that sets the lower bound.
        high: the operation that contradicts `low`; None if there is no particular one.
        version: the version at which they conflict.
        kind: chooses the sentence that explains the conflict.
    """

    low: int
    high: int | None
    version: int
    kind: str


class _Key:
    """The constraints of one key's operations, and their least solution."""

    def __init__(self, operations: Sequence[Operation], until: float = inf) -> None:
        """Solves the history as it was at time `until`, ignoring later calls and returns."""
        self.operations = operations
        self.until = until
        self.times: list[float] = []
        """The least solution: t[v] for each version v that may have been replaced."""
        self._limit = len(operations)  # no version can be higher, since each one takes a put
        size = self._limit + 2
        # These lists are indexed by version. Those whose names end in `_by` hold an operation, or -1 for none.
        self._low: list[float] = [-inf] * size
        self._low_by = [-1] * size
        self._high: list[float] = [inf] * size
        self._high_by = [-1] * size
        self._value: list[Any] = [None] * size
        """The value that a get has seen at each version, or None."""
        self._seen_by = [-1] * size
        self._done_by = [-1] * size
        """The put that has certainly replaced each version."""
        self._choices: dict[int, list[_Interval]] = {}
        self._clauses: dict[int, list[tuple[float, float, int]]] = {}
        """For each version, (return, call, operation) of the puts that expected it and may have found another."""
        self._required = 0
        """The highest version that has certainly existed."""
        self.conflict = self._read() or self._choose() or self._lift()

    # -------------------------------------------------------------- the constraints

    def _read(self) -> _Conflict | None:
        """Collects the constraints of all operations. Returns the first conflict that needs no solving."""
        until = self.until
        for index, operation in enumerate(self.operations):
            start, end, input, output = operation.call_time, operation.return_time, operation.input, operation.output
            if end is None or end >= until:  # at `until`, its outcome is not known yet
                if start > until or (end is not None and output.err in _REFUSED):
                    continue  # it was not called yet, or will turn out to have had no effect
                end, output = inf, None
            if input.op == "get":
                conflict = None if output is None else self._read_get(index, start, end, output)
            elif output is not None and output.err == "OK":
                conflict = self._read_successful_put(index, start, end, input.version)
            else:
                err = "LOST" if output is None else output.err
                conflict = self._read_other_put(index, start, end, input.version, err)
            if conflict is not None:
                return conflict
        return None

    def _read_get(self, index: int, start: float, end: float, output: Any) -> _Conflict | None:
        """Adds the bounds of a get: its version was made before it returned, and replaced after it was called."""
        version = output.version
        if output.err == "OK":
            if version < 1 or version > self._limit:
                return _Conflict(index, None, version, "nobody")
            if version > self._required:
                self._required = version
            known = self._value[version]
            if known is None:
                self._value[version] = output.value
                self._seen_by[version] = index
            elif known != output.value:
                return _Conflict(index, self._seen_by[version], version, "value")
            if end < self._high[version - 1]:
                self._high[version - 1] = end
                self._high_by[version - 1] = index
        elif version != 0 or output.value != "":
            return _Conflict(index, None, 0, "nothing")
        if start > self._low[version]:
            self._low[version] = start
            self._low_by[version] = index
        return None

    def _read_successful_put(self, index: int, start: float, end: float, version: int) -> _Conflict | None:
        """Adds the bounds of a put that has replaced `version` between its call and its return."""
        if version < 0 or version >= self._limit:
            return _Conflict(index, None, version, "nobody")
        if self._done_by[version] >= 0:
            return _Conflict(index, self._done_by[version], version, "twice")
        self._done_by[version] = index
        if version >= self._required:
            self._required = version + 1
        if start > self._low[version]:
            self._low[version] = start
            self._low_by[version] = index
        if end < self._high[version]:
            self._high[version] = end
            self._high_by[version] = index
        return None

    def _read_other_put(self, index: int, start: float, end: float, version: int, err: str) -> _Conflict | None:
        """Adds the constraints of a put that was refused, or whose outcome is unknown. "LOST" means no answer."""
        if err == "NO_KEY":
            if version == 0:
                return _Conflict(index, None, 0, "absent")
            if start > self._low[0]:
                self._low[0] = start
                self._low_by[0] = index
            return None
        if err != "VERSION" and 0 <= version < self._limit:
            self._choices.setdefault(version, []).append((start, end, index))
        if err == "LOST":  # it need not have reached the key at all
            return None
        if err == "VERSION" or version == 0:  # the key existed afterwards: the put found it or made it
            self._require_replaced(0, end, index)
        if err == "VERSION" and version == 1:  # the key existed, but not at version 1: so at 2 or higher
            self._require_replaced(1, end, index)
        elif 0 < version <= self._limit and end < self._high[version]:  # else t[version] <= end in any case
            self._clauses.setdefault(version, []).append((end, start, index))
        return None

    def _require_replaced(self, version: int, end: float, index: int) -> None:
        """Notes that `version` had been replaced when operation `index` returned at `end`."""
        if version >= self._required:
            self._required = version + 1
        if end < self._high[version]:
            self._high[version] = end
            self._high_by[version] = index

    # -------------------------------------------------------------- the least solution

    def _choose(self) -> _Conflict | None:
        """Finds the puts that may have created each version, and the highest possible version."""
        choices, value = self._choices, self._value
        required = self._required
        for version in range(required):
            wanted = value[version + 1]
            done = self._done_by[version]
            if done >= 0:
                if wanted is not None and self.operations[done].input.value != wanted:
                    return _Conflict(self._seen_by[version + 1], done, version + 1, "value")
                choices.pop(version, None)
                continue
            possible = choices.get(version)
            if possible is None:
                return self._unmade(version)
            if wanted is not None:
                possible = [put for put in possible if self.operations[put[2]].input.value == wanted]
                if not possible:
                    return _Conflict(self._seen_by[version + 1], None, version + 1, "nobody")
            possible.sort()
            choices[version] = possible
        made = required
        while made in choices:
            choices[made].sort()
            made += 1
        self._made = made
        """How many versions may have been made. Those above `_required` are not certain."""
        for clauses in self._clauses.values():
            clauses.sort(reverse=True)
        return None

    def _unmade(self, version: int) -> _Conflict:
        """Reports that no put can have created `version + 1`, and blames the earliest answer that depends on it."""
        needed_by = [
            index
            for later in range(version, self._required)
            for index in (self._seen_by[later + 1], self._done_by[later + 1], self._high_by[later])
            if index >= 0
        ]
        return _Conflict(min(needed_by, key=lambda index: end_of(self.operations[index])), None, version + 1, "nobody")

    def _lift(self) -> _Conflict | None:
        times, low_by = self._low, self._low_by
        high, choices, clauses = self._high, self._choices, self._clauses
        made, required = self._made, self._required
        version = 0
        while version <= made:
            time = times[version]
            if version and times[version - 1] > time:
                time = times[version - 1]
                low_by[version] = low_by[version - 1]
            if version == made:
                time = inf
            elif version in choices:
                least, by = _least(choices[version], time)
                if least == inf and version < required:
                    return _Conflict(low_by[version], self._last_choice(version), version, "order")
                if least > time:
                    time, low_by[version] = least, by
            if time > high[version]:
                return _Conflict(low_by[version], self._high_by[version], version, "order")
            times[version] = time
            pending = clauses.get(version)
            if pending:
                before = times[version - 1]
                lifted = False
                while pending and pending[-1][0] < time:
                    _, start, index = pending.pop()
                    if start > before:
                        before = start
                        low_by[version - 1] = index
                        lifted = True
                if lifted:
                    times[version - 1] = before
                    version -= 1
                    continue
            version += 1
        self.times = times[:made]
        return None

    def _last_choice(self, version: int) -> int:
        return max(self._choices[version], key=lambda put: put[1])[2]

    # -------------------------------------------------------------- a linearization

    def order(self) -> list[int]:
        """Returns a linearization. It leaves out operations that never returned and did not take effect.

        Operations are sorted by their instant, then by the version that they find. At the same version, the put that
        replaces it comes last, and the others are sorted by their call.
        """
        times, until = self.times, self.until
        placed: list[tuple[float, int, int, float, int]] = []
        makers = {}
        for version, time in enumerate(times):
            if time == inf:
                break
            index = self._done_by[version]
            if index < 0:
                index = next(put[2] for put in self._choices[version] if put[0] <= time <= put[1])
            makers[index] = version
            placed.append((time, version, 1, time, index))
        for index, operation in enumerate(self.operations):
            end, start = operation.return_time, operation.call_time
            if end is None or end >= until or index in makers:
                continue
            input, output = operation.input, operation.output
            if input.op == "get" or output.err == "NO_KEY":
                version = output.version if input.op == "get" else 0
                time = start if version == 0 else max(start, times[version - 1])
            else:
                time, version = self._refusal(input.version, output.err == "VERSION", start)
            placed.append((time, version, 0, start, index))
        placed.sort()
        return [index for _, _, _, _, index in placed]

    def _refusal(self, own: int, present: bool, start: float) -> tuple[float, int]:
        """Returns the instant at which a refused put took effect, and the version that it found.

        Args:
            own: the version that the put expected.
            present: whether the key existed.
            start: when the put was called.
        """
        times = self.times
        time = max(start, times[0]) if present else start
        version = bisect_left(times, time)
        if present and version == 0:
            version = 1
        return (time, version) if version != own else (times[own], own + 1)  # the clause or the bounds allow it


def _least(intervals: list[_Interval], time: float) -> tuple[float, int]:
    """Finds the first instant from `time` on that lies in one of the sorted `intervals`.

    Returns that instant and the interval's operation, or (inf, -1) if there is none.
    """
    best, by = inf, -1
    for start, end, index in intervals:
        if start >= best:
            break
        if end >= time:
            best, by = (start if start > time else time), index
            if best == time:
                break
    return best, by


def decide_versioned(operations: Sequence[Operation], describe: _Describe) -> Decision:
    """Decides whether one key's operations are linearizable. They use `KvInput` and `KvOutput`, and may be unsorted."""
    key = _Key(operations)
    if key.conflict is None:
        return Decision(True, lambda: Finding(key.order()))
    first = key.conflict
    return Decision(False, lambda: _refutation(operations, first, describe))


def is_legal_before(operations: Sequence[Operation], time: float) -> bool:
    """Whether one key's operations are linearizable, if the results from `time` on are not known yet."""
    return _Key(operations, time).conflict is None


_CUTS = 4


def _refutation(operations: Sequence[Operation], explained: _Conflict, describe: _Describe) -> Finding:
    """Explains the earliest conflict, with a linearization of everything before it.

    The history is cut right before the last return that the conflict needs. The part before the cut may have an
    earlier conflict, so this is repeated. After a few rounds, a binary search finds the right cut.
    """
    cut = _ends(operations, explained)[-1]
    for _ in range(_CUTS):
        key = _Key(operations, cut)
        if key.conflict is None:
            break
        # If the same operation conflicts again, cut before the other one's return instead.
        repeated = key.conflict.high == explained.high and key.conflict.high is not None
        explained = key.conflict
        cut = min(cut, _ends(operations, explained)[0 if repeated else -1])
    else:
        cuts = sorted({end for operation in operations if (end := end_of(operation)) <= cut})
        legal, illegal = -1, len(cuts)
        while illegal - legal > 1:
            middle = (legal + illegal) // 2
            tried = _Key(operations, cuts[middle])
            if tried.conflict is None:
                legal = middle
            else:
                illegal, explained = middle, tried.conflict
        cut = cuts[legal] if legal >= 0 else -inf
        key = _Key(operations, cut)
    culprit = max(
        (index for index in (explained.low, explained.high) if index is not None),
        key=lambda index: (
            end_of(operations[index]) == cut,
            operations[index].return_time is not None,
            end_of(operations[index]),
        ),
    )
    if culprit == explained.high and _is_symmetric(operations, explained):
        explained = replace(explained, low=culprit, high=explained.low)
    explained = _impossible_refusal(operations, culprit) or explained
    return Finding(key.order(), culprit, _sentence(operations, explained, describe))


def _impossible_refusal(operations: Sequence[Operation], culprit: int) -> _Conflict | None:
    """Returns the conflict of a put that ended in VERSION, if no put called by then can have made a version to find.

    In the whole history, a later put may create that version, and would be blamed for doing so too late.
    """
    put = operations[culprit]
    if put.input.op != "put" or put.return_time is None or put.output.err != "VERSION":
        return None
    conflict = _Key(operations, nextafter(put.return_time, inf)).conflict
    if conflict is None or (conflict.kind, conflict.low) != ("nobody", culprit):
        return None
    return replace(conflict, kind="refusal")


def _is_symmetric(operations: Sequence[Operation], conflict: _Conflict) -> bool:
    """Whether two puts succeeded at one version, or two gets saw different values there.

    Either may be the wrong one. The sentence begins with the later answer, since the history was legal until then.
    """
    is_between_gets = conflict.high is not None and operations[conflict.high].input.op == "get"
    return conflict.kind == "twice" or (conflict.kind == "value" and is_between_gets)


def _ends(operations: Sequence[Operation], conflict: _Conflict) -> list[float]:
    """Returns the sorted return times of a conflict's operations, or the call time of `low` if none returned."""
    ends = [end_of(operations[index]) for index in (conflict.low, conflict.high) if index is not None]
    return sorted(end for end in ends if end < inf) or [operations[conflict.low].call_time]


def _sentence(operations: Sequence[Operation], conflict: _Conflict, describe: _Describe) -> str:
    low, key, version = where(operations[conflict.low], describe), operations[conflict.low].input.key, conflict.version
    if conflict.kind == "nobody":
        return f"no put can have created version {version} of {key!r}; " + low + " needs that version"
    if conflict.kind == "refusal":
        return f"a put of {key!r} was wrongly refused; " + low + _right_answer(operations[conflict.low], version)
    if conflict.kind == "nothing":
        return "a missing key cannot have a value or a version; " + low + " reports one"
    if conflict.kind == "absent":
        return "a put with version 0 must not return NO_KEY; " + low + " did"
    assert conflict.high is not None
    high = where(operations[conflict.high], describe)
    if conflict.kind == "value":
        return f"version {version} of {key!r} has two values; " + low + " shows one; " + high + " shows another"
    if conflict.kind == "twice":
        return f"two puts succeeded at version {version} of {key!r}; one is " + low + "; the other is " + high
    own = operations[conflict.low]
    err = getattr(own.output, "err", None)
    if own.input.op == "put" and err == "VERSION":  # its clause has lifted the bound
        text = f"a put of {key!r} was wrongly refused; " + low + " had the right version; " + high
        text += f" shows that the key had version {own.input.version}, and no other put can have changed that in time"
        return text + _reading(operations, own, describe)
    if err == "NO_KEY":
        text = f"a {own.input.op} of {key!r} wrongly returned NO_KEY; " + low + " found no key; "
        return text + high + " shows that the key existed before that call"
    needed = own.output.version if own.input.op == "get" else own.input.version
    verb = "saw" if own.input.op == "get" else "acted on"
    text = f"a {own.input.op} {verb} an outdated version of {key!r}; " + low + f" saw version {needed}; "
    return text + high + f" shows that version {version + 1} existed before that call"


def _right_answer(refused: Operation, unmade_version: int) -> str:
    """Says why the put `refused` cannot have ended in VERSION, given that nobody has made `unmade_version`."""
    if unmade_version > 1:
        return " had the right version, or else the key was missing; no put can have created a later version by then"
    if refused.input.version == 0:
        return " had the right version for a missing key, and no other put can have created the key by then"
    return " should have returned NO_KEY, because no put can have created the key by then"


def _reading(operations: Sequence[Operation], refused: Operation, describe: _Describe) -> str:
    """Returns a clause that names a get which read what the put `refused` would have written, or "" if none did."""
    written = "OK", refused.input.value, refused.input.version + 1
    for get in operations:
        is_answered = get.input.op == "get" and get.return_time is not None and get.output is not None
        if is_answered and (get.output.err, get.output.value, get.output.version) == written:
            return f"; the refused value was even read: {where(get, describe)}"
    return ""
