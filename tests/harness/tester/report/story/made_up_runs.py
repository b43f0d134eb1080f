"""Short runs that tests make up, and the text of their stories."""

from __future__ import annotations

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Controlled, Dropped, Faulted, Returned
from tester.report.case import Case
from tester.report.story.selection import story_of
from tester.trace.journal_reader import read
from tests.harness.journals import sent
from tests.harness.tester.report.clues import test_claims
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, append, vote


class MadeUpRun(test_claims.Story):
    @property
    def last(self) -> int:
        """The number of the latest event."""
        return len(self.events)

    def wait(self, ms: int) -> None:
        self.now_ms += ms

    def ask_for_vote(self, candidate: str, voter: str, term: int, *, granted: bool = True) -> None:
        request = vote(term) | {"candidate_id": int(candidate)}
        self.rpc(candidate, voter, VOTE, request, term=term, vote_granted=granted)

    def replicate(self, leader: str, follower: str, term: int, previous: int, *terms: int, success=True) -> None:
        self.rpc(leader, follower, APPEND, append(term, previous, *terms), term=term, success=success)

    def elect(self, leader: str, voter: str, term: int) -> None:
        self.ask_for_vote(leader, voter, term)
        self.replicate(leader, voter, term, 0)

    def heartbeats(self, leader: str, follower: str, term: int, count: int, *, success=True) -> None:
        for _ in range(count):
            self.wait(100)
            self.replicate(leader, follower, term, 0, success=success)

    def lose(self, source: str, target: str, method: str, reply_to: int = 0, **fields) -> None:
        self.wait(1)
        self.events.append(sent(self.now_ms, self.now_ms, source, target, method, reply_to, **fields))
        self.add(Dropped, self.now_ms, "lost")

    def fault(self, kind: str, detail: str = "") -> None:
        self.add(Faulted, kind, detail)

    def apply(self, server: str, index: int, command: object = "x") -> None:
        fields = {"command_valid": True, "command": command, "command_index": index}
        self.add(Applied, server, encode(Record("ApplyMsg", fields)))

    def call(self, host: str, name: str, *args: object) -> int:
        return self.add(Controlled, host, self.now_ms + 1, name, encode(args))

    def returns(self, host: str, call: int, result: object) -> None:
        self.add(Returned, host, call, encode(result))

    def story(self, verdict, *more):
        return story_of(Case(read(self.events), verdict), *more)


def told(story) -> list[str]:
    """Returns each event as a line such as "[1] 0>1 ok" or "x 2 crashes". An x marks the failure."""
    lines = []
    for event in story.events:
        marks = [f"[{event.call}]" if event.call else "", "x" if event.is_failure else ""]
        lines.append(" ".join(filter(None, (*marks, ">".join(event.hosts), event.text))))
    return lines
