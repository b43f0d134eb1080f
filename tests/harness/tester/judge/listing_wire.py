"""A wire that lists the broken rules and goes on, so that one test can hold a violation and its excuses."""

from __future__ import annotations

from typing import Any

from labrpc.base.verdict import RULES, Rule, Verdict
from labrpc.storage.persister import Contents
from labrpc.wire.codec import Record
from labrpc.wire.journal import Booted
from tests.harness.tester.judge.log_wire import LogWire


class ListingWire(LogWire):
    """Passes hand-made messages to checks of the given `kinds`. Its attributes are the answers of the disks."""

    def __init__(self, *kinds: Any, servers: int = 5, **options: Any) -> None:
        super().__init__(servers)
        self.broken: list[Rule] = []
        self.contents = Contents(b"state", b"")
        self.term_on_disk: int | None = None
        self.term_probes: list[Record] = []
        """The requests with which disks were probed for their term."""
        self.rival: int | None = None
        """The candidate that would get a second vote after a crash."""
        self.has_pending_save = False
        if kinds:
            self.check = self.judge(*kinds, **options)

    @property
    def objects(self) -> bool:
        """Whether the judge has found a broken rule, or has warned."""
        return bool(self.broken or self.warnings)

    def fail(self, error: BaseException) -> None:
        self.broken.append(RULES[Verdict.of(error).rule])

    def disk(self, server: int) -> Contents:
        return self.contents

    def is_saving(self, server: str) -> bool:
        return self.has_pending_save

    def saved_term(self, server: int, method: str, args: Record, disk: Contents | None = None) -> int | None:
        self.term_probes.append(args)
        return self.term_on_disk

    def saved_term_below(self, term: int, *question: Any) -> int | None:
        return self.term_on_disk if self.term_on_disk is not None and self.term_on_disk < term else None

    def stays_behind(self, server: int, request: Any) -> bool:
        return False

    def rival_that_wins(self, voter: int, candidate: int, args: Record, leader: int | None) -> int | None:
        return self.rival

    def restart(self, server: int, snapshot_size: int = 0) -> None:
        self.observe(Booted(self.now, str(server), 2, 1, snapshot_size))

    def entries(self, leader: int, target: int, term: int, prev: tuple[int, int], *terms: int, **more: Any) -> int:
        """Sends an append after the (index, term) `prev`, with one entry of each of `terms`."""
        records = [Record("LogEntry", {"term": entry_term, "command": "x"}) for entry_term in terms]
        fields = {"term": term, "prev_log_index": prev[0], "prev_log_term": prev[1], "entries": records, **more}
        return self.send(leader, target, "append_entries", **fields)

    def takes(self, follower: int, leader: int, term: int, prev: tuple[int, int], *terms: int, **more: Any) -> None:
        """An append arrives, and is accepted."""
        self.reply(self.deliver(self.entries(leader, follower, term, prev, *terms, **more)), term=term, success=True)

    def votes(self, voter: int, candidate: int, term: int, *, granted: bool = True, **more: Any) -> None:
        """A vote request arrives, and is answered."""
        self.reply(self.deliver(self.ask_vote(candidate, voter, term, **more)), term=term, vote_granted=granted)

    def reply(self, request: int, **fields: Any) -> int:
        """The target of `request` answers it."""
        sent = next(event for event in self.journal if getattr(event, "message", 0) == request)
        return self.send(int(sent.target), int(sent.source), sent.method.removeprefix("Raft."), request, **fields)
