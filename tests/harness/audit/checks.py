"""Lists the checks of the audit, and collects their results. test_checks.py makes each check fail."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from enum import Enum


class Check(Enum):
    """Something that must be true of a report."""

    # inferences.py, against the journal
    TERM_BY_MESSAGES = "a server has sent or received the term that is shown for it"
    ROLE_BY_MESSAGES = "a server has acted in the role that is shown for it"
    TOLD_OF_A_TERM = "a leader that is said to be told of a newer term has received that term"
    APPLIED_BY_MESSAGES = "the applied index is the highest one that the server has applied"
    COMMIT_BY_MESSAGES = "a server has applied, announced or been told its commit index"
    LAST_INDEX_BY_MESSAGES = "a server has shown that its log reaches its last index"
    SNAPSHOT_BY_MESSAGES = "a server has saved, sent or accepted a snapshot of its compacted entries"
    ENTRIES_BY_MESSAGES = "a message has shown each entry of a log"

    # inferences.py and finding_checks.py, against the recorded fields
    STARTS_AN_ELECTION = "a server that is said to start an election was a candidate in that term"
    LEADS = "a server that is said to lead a term was its leader"
    STEPS_DOWN = "a server that is said to step down was no longer the leader"
    COMMITS = "a leader that is said to commit an index had committed it"
    HAS_NOT_COMMITTED = "a leader that is said not to have committed an index had a lower commit index"
    OWN_COMMIT_INDEX = "the commit index that a finding quotes is the recorded one"

    # inferences.py, against the recorded fields of a correct design
    TERM_BY_FIELDS = "a correct server had the term that is shown for it"
    TERM_AT_A_START = "a correct server restored the term that is shown after its restart"
    ROLE_BY_FIELDS = "a correct server that is shown as the leader had that role"
    VOTE_BY_FIELDS = "a correct server had the vote that it granted"
    COMMIT_BY_FIELDS = "a correct server had committed what it applied or announced"
    ENTRIES_BY_FIELDS = "a correct server had the entries that are shown in its log"

    # calls.py
    HANDLED_MESSAGE = "the message that a call is said to handle had arrived"
    EVENT_OF_A_CALL = "the event in the heading of a call happened inside that call"

    # story_checks.py
    STORY_IN_ORDER = "story: the events are in the order of time, each host has a lane, and one event is the failure"
    ARROW_ENDS = "story: an arrow is a message between those hosts, sent or delivered at that time"
    ARROW_FATE = "story: a message that is drawn as lost never arrived, and a late one took long or was a copy"
    ARROW_LABEL = "story: the label of a Raft message agrees with its fields"
    NOTE_HAPPENED = "story: a note is an event of that kind on that host, at that time"
    FAULT_HAPPENED = "story: a fault is an event of the test, at that time"
    ROLE_WAS_SHOWN = "story: a server's messages have shown the role and term of its note"
    CHANGE_WAS_RECORDED = "story: the recording has that write on that host, at that time"
    CALL_OF_AN_EVENT = "story: a numbered event involves the host of that call"
    FOLD_IS_TRUE = "story: a fold has that length, and hides only what it says"
    REPEAT_IS_TRUE = "story: the journal has at least that many attempts, or that silence"

    # named_events.py
    VERDICT_HAS_EVENTS = "a verdict names an event"
    BLAMED_EVENT = "the event that a verdict blames is one of its events"
    MESSAGE_NOT_DELIVERY = "a verdict names an earlier message, and not the delivery of that message"
    CLUE_HAS_EVENTS = "a clue names an event"
    TIMES_OF_A_CLUE = "each time in a clue is the time of one of its events"
    CLUE_IS_EARLIER = "no event of a clue comes after the violation of safety"

    # verdict_checks.py
    ELECTION_AFTER_A_RESET = "verdict: an election began right after the server had heard a leader or voted"
    SNAPSHOT_GOES_BACK = "verdict: a server applied a snapshot after a later index"
    APPLIED_DURING_AN_APPEND = "verdict: a server applied an entry while it handled an append"
    ONLY_ATTEMPT = "verdict: the only attempt of a put was refused"
    WRITE_WHILE_HELD = "verdict: a clerk wrote to a lock while another clerk held it"
    WRITE_DURING_A_RELEASE = "verdict: a clerk wrote to a lock before or after the write of a release"
    ANSWER_AFTER_A_MOVE = "verdict: a group answered a request after it had answered a step of a move"

    # clue_checks.py
    ONLY_SNAPSHOTS = "clue: a server has recently received only snapshots from its leader"
    LATE_VOTE = "clue: a vote arrived after the next election had begun"
    LAST_SAVE = "clue: the last save before a restart was smaller than an earlier one"
    SAVE_UNDER_WAY = "clue: a save was under way when the server stopped"
    REFUSED_AND_APPLIED = "clue: a leader applied an entry while it had a request, and then refused the request"
    UNANSWERED_REQUEST = "clue: the last request of a clerk has no answer"


@dataclass
class Audit:
    """The results of an audit: how often each check has run, and each failed check with what it has found."""

    looks: Counter[Check] = field(default_factory=Counter)
    problems: list[tuple[Check, str]] = field(default_factory=list)

    def add(self, check: Check, holds: bool, subject: object) -> None:
        """Records that `check` has examined `subject`."""
        self.looks[check] += 1
        if not holds:
            self.problems.append((check, str(subject)))

    @property
    def failed(self) -> set[Check]:
        return {check for check, _ in self.problems}
