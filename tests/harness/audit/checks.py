"""Lists the checks of the audit, and collects their results. test_checks.py makes each check fail."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from enum import Enum


class Check(Enum):
    """Something that must be true of a report."""

    # state_checks.py
    DESIGN_IS_READ = "state: the audit can read the servers whose state the report shows"
    CHART = "state: a server had each state that the page's chart shows, at that time"
    HEADING = "state: a server had the role and the term in the heading of its lane"
    LANE_SHAPE = "state: a host had the role, or was paused or down, as its lane shows in each row"
    LANE_CONNECTION = "state: a lane is drawn as disconnected exactly while its host was"
    NO_GUESSED_ROLE = "state: without a recording, no lane shows a role or a term"
    ROLE_ROW = "state: a server got the role, term or commit index of a row at that time"
    LOG_ROW = "state: a server had the log that a row describes"
    ROW_OF_A_MESSAGE = "state: a server sent, received or returned the term or index of a row at that time"

    # picture_checks.py
    PICTURE_TITLE = "picture: the title has the time of the failure, and promises real logs only with a recording"
    BOXES = "picture: a server had exactly the entries of its row"
    COMMIT_MARK = "picture: a server had the commit index of its row"
    EARLIER_LOG = "picture: a server had its earlier log until the time in the note"
    RESTARTED_COPY = "picture: a copy that was started from the server's disk had that state"
    SENT_ENTRIES = "picture: a server has sent or acknowledged exactly the entries of its row"
    PICTURE_NOTE = "picture: a note's role, term and vote are true, and so are its applied and acknowledged indices"

    # finding_checks.py
    OWN_COMMIT_INDEX = "sentence: a server had the commit index that is quoted"
    OWN_LOG_LENGTH = "sentence: a server had that many log entries"
    PRESENT_ROLE = "sentence: a server had that role at the end of the run"
    LEADER_OF_A_TERM = "sentence: a server that is called the leader of a term had that role in that term"
    NO_CANDIDACY = "sentence: a server that is said not to have run for a term was no candidate in it"

    # calls.py
    HANDLED_MESSAGE = "the message that a call is said to handle had arrived"
    RESTART_OF_A_CALL = "the host of a call that is said to run at a restart has restarted at that time"
    EVENT_OF_A_CALL = "the event in the heading of a call happened inside that call"
    CALL_HAS_A_ROW = "each call that the report shows has one row with its number"
    MARKED_STATEMENT = "a marked statement made its call's event, wrote a field, failed or decided on its message"

    # story_checks.py
    STORY_IN_ORDER = "story: the events are in the order of time, each host has a lane, and one event is the failure"
    ARROW_ENDS = "story: an arrow is a message between those hosts, sent or delivered at that time"
    ARROW_FATE = "story: an arrow has a head if its message arrived and was awaited, and otherwise the true reason"
    ARROW_LABEL = "story: the label of a Raft message agrees with its fields"
    NOTE_HAPPENED = "story: a note is an event of that kind on that host, at that time"
    FAULT_HAPPENED = "story: a fault is an event of the test, at that time"
    CHANGE_WAS_RECORDED = "story: the recording has that write on that host, at that time"
    CALL_OF_AN_EVENT = "story: a numbered event involves the host of that call"
    FOLD_IS_TRUE = "story: a fold has that length, and hides exactly the requests that it counts"
    REPEAT_IS_TRUE = "story: the journal has at least that many attempts, or that silence"

    # subject_checks.py
    SERVICE_LABEL = "subject: a label agrees with its request, and with an answer that has arrived"
    MOVE_ROW = "subject: a controller got those answers to a move, and no group accepted a step that is called missing"
    SUBJECT_TABLE = "subject: the run has the put, step, commit and get in a row of the table"
    SUBJECT_CLUE = "subject: the host that is said to have spoiled or blocked the subject has done that"

    # held_threads.py
    THREAD_WAS_HELD = "story: during a hold, a thread stopped at that line or went on, at that time"

    # named_events.py
    VERDICT_HAS_EVENTS = "a verdict names an event"
    BLAMED_EVENT = "the event that a verdict blames is one of its events"
    MESSAGE_NOT_DELIVERY = "a verdict names an earlier message, and not the delivery of that message"
    CLUE_HAS_EVENTS = "a clue names an event"
    TIMES_OF_A_CLUE = "each time in a clue is the time of one of its events"
    CLUE_IS_EARLIER = "no event of a clue comes after the violation of safety"

    # statement_checks.py
    NAMED_ACT = "statement: a host has done that, with each index, term, time, peer and result that is named"
    COUNTED_ACTS = "statement: a host has done that at least so many times"
    DENIED_ACT = "statement: the run has nothing of what is said not to have happened"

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
    shown: Counter[str] = field(default_factory=Counter)
    """Counts pictures and lanes, because a report that shows nothing would pass every check."""
    is_checked_by_sentence: dict[str, bool] = field(default_factory=dict)
    """The text of each verdict, clue and finding, and whether a check has understood some part of it."""

    def add(self, check: Check, holds: bool, subject: object) -> None:
        """Records that `check` has examined `subject`."""
        self.looks[check] += 1
        if not holds:
            self.problems.append((check, str(subject)))

    @property
    def failed(self) -> set[Check]:
        return {check for check, _ in self.problems}
