"""Describes the transactions on a key. Students design their messages, so requests are recognised by their values."""

from __future__ import annotations

from functools import cached_property

from labrpc import shard_of
from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.report.clues.clue import Clue
from tester.report.subjects.subject import ServiceCase, Subject, Table
from tester.report.subjects.traffic import Exchange, atoms_of, deciding_exchange, is_id
from tester.trace.message_text import words
from tester.trace.run_elements import Call


class Transaction(Subject):
    """A key was last right before the commits that the verdict names, or else before the last commit on that key."""

    def __init__(self, case: ServiceCase) -> None:
        super().__init__(case)
        self._own = [each for each in case.exchanges if each.call is case.calls[0] and each.group and each.is_answered]
        self._keys = self._keys_in_question()
        self._shards = set(map(shard_of, self._keys))
        self.shard = min(self._shards, default=None)
        self._commits = [call for call in case.calls if call.name == "commit"]
        if all(commit is case.calls[0] for commit in self._commits):
            self._commits += self._earlier_commit()
        self._ids = {atom for commit in self._commits for atom in self._ids_by_call.get(commit.order, ())}

    def _keys_in_question(self) -> set[str]:
        """Returns the keys of the blamed operation. Of a commit's keys, those count at which it met an obstacle."""
        keys = _keys_of(self.case.calls[0])
        witness = self.case.witness
        if witness is not None and (self.case.is_waiting or witness.err != "OK"):
            return _addressed_keys(witness, keys) or keys
        return keys

    def _earlier_commit(self) -> list[Call]:
        """Returns the commit that holds the key, or else the last one that has sent a change for it."""
        if self._holder is not None:
            return [self._holder]
        start = self.case.witness.order if self.case.witness else self.case.trace.events
        for exchange in reversed(self.case.exchanges):
            call = exchange.call
            is_candidate = (
                call is not self.case.calls[0]
                and exchange.order < start
                and exchange.group
                and exchange.err in ("", "OK")
            )
            if call and call.name == "commit" and is_candidate and self._keys & _keys_of(call):
                return [call]
        return []

    @cached_property
    def _ids_by_call(self) -> dict[int, set[int | str]]:
        """For the first event of each commit, the ids that it was the first to send."""
        known_atoms = {atom for call in self.case.trace.calls for atom in atoms_of(call.args)}
        ids: dict[int, set[int | str]] = {}
        for exchange in sorted(self.case.exchanges, key=lambda each: each.request.order):
            if exchange.call and exchange.call.name == "commit" and exchange.group:
                ids.setdefault(exchange.call.order, set()).update(filter(is_id, exchange.atoms - known_atoms))
                known_atoms |= exchange.atoms
        return ids

    @cached_property
    def _refusal(self) -> Exchange | None:
        """The last answer to the blamed operation that names the transaction of another commit."""
        return next((exchange for exchange in reversed(self._own) if self._commit_named_by(exchange)), None)

    @property
    def _holder(self) -> Call | None:
        return self._commit_named_by(self._refusal) if self._refusal else None

    def _commit_named_by(self, exchange: Exchange) -> Call | None:
        ids = set(filter(is_id, atoms_of(exchange.reply and exchange.reply.body))) - exchange.atoms
        others = (call for call in self.case.trace.calls if call is not exchange.call)
        return next((call for call in others if ids & self._ids_by_call.get(call.order, set())), None) if ids else None

    def touches(self, exchange: Exchange) -> bool:
        if exchange.move is not None:  # any key's shard may hold the decision, and must take that along
            return any(exchange.move.shard in map(shard_of, _keys_of(commit)) for commit in self._commits)
        if not exchange.group:  # the store of configurations has no keys of a transaction
            return False
        if exchange.err == "WRONG_GROUP" and exchange.call not in self.case.calls:
            return False  # it has changed nothing, and can only explain why its own operation waits or fails
        if exchange.name == "get":  # a read changes nothing, but it may meet a lock and go on to remove it
            return not self._ids.isdisjoint(atoms_of(exchange.answered))
        return self.is_central(exchange) or bool(_addressed_keys(exchange, self._keys))

    def last_right(self) -> int:
        return min([self.case.start, *(commit.order for commit in self._commits)])

    def is_central(self, exchange: Exchange) -> bool:
        return exchange.call in self._commits or not self._ids.isdisjoint(exchange.atoms) or bool(exchange.move)

    @property
    def changes(self) -> list[Exchange]:
        """The changes of the key in question come first, except those after the last step of the verdict's commits."""
        witness = self.case.witness
        end = witness.order if witness else self.case.trace.events
        own_steps = (each for each in super().changes if self.is_central(each) and self._changes_the_key(each))
        last_step = max((step.order for step in own_steps), default=end)

        def rank(change: Exchange) -> tuple[bool, bool, bool]:
            return not self._changes_the_key(change), change.order > last_step, change.order >= end

        changes = sorted(super().changes, key=rank)
        blamed_call = self.case.calls[0]
        if blamed_call.result != "COMMITTED":
            return changes
        # A commit that should have been refused went wrong in its first step, which checks the versions and the locks.
        own_ids = self._ids_by_call.get(blamed_call.order, set())
        own_changes = [each for each in changes if self._changes_the_key(each) and own_ids & each.atoms]
        return [*sorted(own_changes, key=lambda each: each.order)[:1], *changes]

    def _changes_the_key(self, change: Exchange) -> bool:
        if change.move is not None:
            return change.name == "install" and change.move.shard in self._shards
        return bool(_addressed_keys(change, self._keys))

    def related_to(self, change: Exchange) -> list[Exchange]:
        """Returns the requests of the verdict's other operations, a move of the locks, and the decision."""
        exchanges = self.case.exchanges
        others = [call for call in self.case.calls[1:] if call.name != "commit" or self.case.calls[0].name != "get"]
        requests = [deciding_exchange(call, exchanges) for call in others]
        all_installs = [each for each in self.history if each.move and (each.name, each.err) == ("install", "OK")]
        installs = sorted(all_installs, key=self._changes_the_key)[-1:]
        freezes = [freeze for install in installs for freeze in self.previous_step(install)]
        return [*filter(None, requests), *freezes, *installs, *filter(self.is_central, self.previous_step(change))]

    def table(self) -> Table | None:
        reads = {call.args[0]: call for call in reversed(self.case.calls) if call.name == "get" and call.end}
        rows: list[tuple[str, ...]] = []
        marked_row = None
        for commit in sorted(self._commits, key=lambda call: call.order):
            expected, writes = commit.args
            called_at = seconds(commit.start) if len(self._commits) > 1 else ""
            for key in sorted(expected):
                if reads.get(key) is self.case.calls[0]:
                    marked_row = len(rows)
                written = words(writes[key], 16) if key in writes else ""
                cells = host_title(commit.host), called_at, words(key, 16), f"version {expected[key]}", written
                rows.append((*cells, _result_of(reads.get(key))))
        title = "The transaction" if len(self._commits) == 1 else "The transactions"
        columns = "of", "called at", "key", "expects", "writes", "the get returned"
        return Table(title, columns, rows, marked_row) if rows else None

    def clue(self) -> Clue | None:
        refusal, holder = self._refusal, self._holder
        if not self.case.is_waiting or refusal is None or holder is None:
            return None
        text = (
            f"group {refusal.group} answers {host_title(refusal.sender)}'s {refusal.name} with the id of "
            f"{host_title(holder.host)}'s transaction, whose commit() began at {seconds(holder.start)} and has "
            f"{'not ' if holder.end is None else ''}returned"
        )
        return Clue(text, (refusal.order, holder.order), (holder.host, refusal.sender))


def _keys_of(call: Call) -> set[str]:
    return set(call.args[0]) if call.name == "commit" else {call.args[0]}


def _addressed_keys(exchange: Exchange, keys: set[str]) -> set[str]:
    """Returns those of `keys` that the request is for. Beside its `key`, it may name the key that has the decision."""
    key = exchange.asked.get("key")
    return keys & ({key} if isinstance(key, str) else exchange.atoms)


def _result_of(get: Call | None) -> str:
    match get and get.result:
        case (value, version, "OK"):
            return f"{words(value, 16)}, version {version}"
        case (_, _, err):
            return str(err)
    return ""
