"""A made-up run of a correct Raft with its recorded fields, and changes that make the trace or a finding false."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from labrpc.analysis.recording.recording import Change, Origin, Recording
from labrpc.wire.codec import encode
from labrpc.wire.journal import Booted, Controlled, Returned, Saved, Saving, Stopped
from tester.judge.trace.journal_reader import read
from tests.harness.audit import inferences
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.whole_report import examine_sentence
from tests.harness.journals import MS
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote
from tests.harness.tester.report.clues.test_relevance import apply

ONE_TOO_HIGH = {
    Check.TERM_BY_MESSAGES: ("roles", "term"),
    Check.ROLE_BY_MESSAGES: ("roles", "term"),
    Check.TOLD_OF_A_TERM: ("roles", "term"),
    Check.TERM_BY_FIELDS: ("roles", "term"),
    Check.APPLIED_BY_MESSAGES: ("progress", "applied_index"),
    Check.COMMIT_BY_MESSAGES: ("progress", "commit_index"),
    Check.COMMITS: ("progress", "commit_index"),
    Check.LAST_INDEX_BY_MESSAGES: ("progress", "last_index"),
    Check.SNAPSHOT_BY_MESSAGES: ("log_edits", "snapshot_index"),
    Check.ENTRIES_BY_MESSAGES: ("log_edits", "first"),
    Check.ENTRIES_BY_FIELDS: ("log_edits", "first"),
}
"""The check -> the elements of the trace, and their attribute that is increased by one."""

STUCK_FIELDS = {
    Check.STARTS_AN_ELECTION: {"role": "FOLLOWER"},
    Check.LEADS: {"role": "CANDIDATE"},
    Check.ROLE_BY_FIELDS: {"role": "CANDIDATE"},
    Check.STEPS_DOWN: {"role": "LEADER"},
    Check.TERM_AT_A_START: {"current_term": 0},
    Check.VOTE_BY_FIELDS: {"voted_for": None},
    Check.COMMIT_BY_FIELDS: {"commit_index": 0},
    Check.OWN_COMMIT_INDEX: {"commit_index": 1},
    Check.HAS_NOT_COMMITTED: {"commit_index": 1},
}
"""The check -> a field that has the same value on all servers at all times, whatever their messages say."""

CHECKS = {*ONE_TOO_HIGH, *STUCK_FIELDS}

FINDINGS = (
    "server 2 was told that index 1 is committed, but its commit_index is 0",
    "leader 1 has not committed index 1, which 1 of its followers acknowledged",
)


class RecordedStory(Story):
    """A story whose servers have the fields of the design a-thread-a-call."""

    def __init__(self, stuck: dict[str, Any]) -> None:
        super().__init__()
        self.recording, self._stuck = Recording(), stuck
        for server in "012":
            self.set(server, current_term=0, voted_for=None, role="FOLLOWER", commit_index=0, last_applied=0)
            self.set(server, base=0, log="[Entry(term=0)]")

    def set(self, server: str, **fields: Any) -> None:
        origin = Origin(self.now_ms * MS, server, "", (), 0, 0)
        for name, value in fields.items():
            self.recording.changes.append(Change(origin, f"Raft.{name}", str(self._stuck.get(name, value)), ""))

    def elect(self, leader: str, voter: str, term: int, last_index: int) -> None:
        self.set(leader, current_term=term, voted_for=leader, role="CANDIDATE")
        request = self.send(leader, voter, VOTE, **vote(term, last_index) | {"candidate_id": int(leader)})
        self.set(voter, current_term=term, voted_for=leader)
        self.send(voter, leader, VOTE, request, term=term, vote_granted=True)
        self.set(leader, role="LEADER")

    def tell(self) -> None:
        # Server 0 commits an entry, and takes a snapshot of it.
        self.elect("0", "1", 1, 0)
        for server in "01":
            self.set(server, log="[Entry(term=0), Entry(term=1)]")
        self.rpc("0", "1", APPEND, append(1, 0, 1) | {"leader_id": 0}, term=1, success=True)
        self.set("0", commit_index=1, last_applied=1)
        apply(self, "0", 1)
        self.add(Saving, "0", 1, 10, 5, 0)
        self.add(Saved, "0", 1)

        # It steps down, and restarts.
        self.set("0", role="FOLLOWER")
        self.add(Returned, "0", self.add(Controlled, "0", self.now_ms + 1, "get_state", encode(())), encode((1, False)))
        self.add(Stopped, "0", 1, "crash")
        self.recording.changes.append(Change(Origin(self.now_ms * MS, "0", "", (), 0, 0), "", None, ""))
        self.add(Booted, "0", 2, 10, 5)
        self.set("0", current_term=1)

        # Server 1 is the next leader, until a reply tells it of a newer term.
        self.elect("1", "2", 2, 1)
        self.set("2", current_term=3)
        self.rpc("1", "2", APPEND, append(2, 0) | {"leader_id": 1}, term=3, success=False)


def examine(check: Check, audit: Audit, *, is_doctored: bool) -> None:
    story = RecordedStory(STUCK_FIELDS.get(check, {}) if is_doctored else {})
    story.tell()
    evidence: Any = SimpleNamespace(trace=read(story.events), journal=story.events, recording=story.recording)
    if is_doctored and check in ONE_TOO_HIGH:
        elements, attribute = ONE_TOO_HIGH[check]
        for element in getattr(evidence.trace, elements):
            if (value := getattr(element, attribute)) is not None:
                setattr(element, attribute, value + 1)
    inferences.examine(evidence, audit, is_correct=True)
    for text in FINDINGS:
        examine_sentence(Sentence(text, (), story.events, story.recording), audit)
