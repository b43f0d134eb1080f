"""Hand-made messages for the rules about logs, and what the servers' disks answer to the judge."""

from __future__ import annotations

from typing import Any

from labrpc.wire.codec import Record
from tester.judge.commitment import Commitment
from tester.judge.following import Following
from tester.judge.log_matching import LogMatching
from tester.judge.saved_first import EntriesSaved
from tester.judge.up_to_date import UpToDate
from tests.harness.tester.judge.wire import RaftWire


class LogWire(RaftWire):
    """Passes hand-made messages to the rules, and answers for the servers' disks."""

    def __init__(self, servers: int = 5, *, saved: bool = True, has_disks: bool = True) -> None:
        super().__init__(servers)
        self.saved = saved
        """Whether servers have saved the entries that they acknowledge."""
        self.has_disks = has_disks
        """False for a Raft that never saves anything."""
        self.probed = self.compacted = 0
        self.holders: set[int] = set()
        """The servers that have every entry on their disks."""
        self.drops_entries, self.replayed = False, []
        """Whether a copy that accepts the same requests loses entries, and the last index of each of them."""
        self.asked_for = 0, 0
        """The (index, term) of the last entry that a disk was asked for."""
        self.following = self.judge(UpToDate, LogMatching, EntriesSaved, Commitment, Following)
        self.logs = self.group.trace.logs

    def lose_saves(self) -> None:
        self.has_disks, self.holders = True, set()

    def forgets_entries(self, server: int, args: Record, compacted: int) -> bool:
        self.probed += 1
        self.compacted = compacted
        return self.has_disks and not self.saved

    def lacks_entry(self, server: int, index: int, term: int, args: Record, newest_term: int) -> bool:
        self.asked_for = index, term
        return server not in self.holders

    def drops_entry(self, server: int, accepted: list[Any], refused: Any) -> bool:
        self.replayed = [append.last for append in accepted]
        return self.drops_entries

    def has_entry(self, server: int, *entry: Any) -> bool:
        return server in self.holders

    def is_saving(self, server: str) -> bool:
        return False

    def are_disks_asked(self) -> bool:
        return self.has_disks

    def append(self, leader: int, term: int, prev: tuple[int, int], *entries: tuple[int, Any], target: int = 9) -> int:
        """An append of (term, command) entries after the (index, term) `prev`."""
        records = [Record("LogEntry", {"term": t, "command": c}) for t, c in entries]
        fields = {"term": term, "prev_log_index": prev[0], "prev_log_term": prev[1], "entries": records}
        return self.send(leader, target, "append_entries", **fields)

    def accept(self, request: int, follower: int, term: int, **more: Any) -> None:
        self.send(follower, 0, "append_entries", request, term=term, success=True, **more)

    def refuse(self, request: int, follower: int, term: int) -> None:
        """`request` arrives, and is refused."""
        self.answer_append(self.deliver(request), follower, 0, term, success=False)

    def install(self, leader: int, follower: int, term: int, last: int) -> None:
        """A snapshot up to index `last` arrives, and is taken."""
        request = self.send(leader, follower, "install_snapshot", term=term, last_included_index=last)
        self.send(follower, leader, "install_snapshot", self.deliver(request), term=term)

    def replicate(
        self, leader: int, term: int, prev: tuple[int, int], *entries: tuple[int, Any], to: list[int]
    ) -> None:
        for follower in to:
            self.accept(self.append(leader, term, prev, *entries, target=follower), follower, term)

    def apply(self, server: int, index: int, command: Any = "x") -> None:
        self.applies(server, command_valid=True, command=command, command_index=index)

    def apply_snapshot(self, server: int, index: int) -> None:
        self.applies(server, snapshot_valid=True, snapshot=b"", snapshot_index=index)
        self.compacts(server, index)

    def compacts(self, server: int, index: int) -> None:
        """Tells the trace what `Compaction` would: the server has saved a snapshot up to `index`."""
        self.logs.may_compact(str(server), index)
