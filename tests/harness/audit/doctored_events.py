"""A made-up run of one request, with a verdict, a clue and calls that name its events, and false forms of each."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from labrpc.analysis.recording.recording import Origin, Recording
from labrpc.wire.journal import Booted
from tester.judge.elections import MAJORITY
from tester.report.causes.chain import Link
from tester.report.clues.clue import Clue
from tests.harness.audit import calls, named_events
from tests.harness.audit.checks import Audit, Check
from tests.harness.journals import MS
from tests.harness.tester.report.clues.test_claims import VOTE, Story, vote

SENT, ARRIVED, ANSWERED, ANSWER_ARRIVED, RESTARTED = 6, 7, 8, 9, 10
"""The events of the run. They happen at 1, 2, 3, 4 and 5 ms."""

TRUE: dict[str, Any] = {
    "verdict": MAJORITY.broken("wrong", events=[SENT, ANSWERED]),
    "clue": Clue("server 0 asked at 0.001 s", (SENT,)),
    "sender": Link("0", 1 * MS, "ask()", SENT, "sends a vote request", ()),
    "handler": Link("1", 2 * MS, "request_vote()", SENT, "handles a vote request", (), handled=SENT),
    "constructor": Link("1", 5 * MS, "Raft.__init__()", RESTARTED, "runs at the restart", ()),
}
FALSE: dict[Check, dict[str, Any]] = {
    Check.VERDICT_HAS_EVENTS: {"verdict": MAJORITY.broken("wrong")},
    Check.BLAMED_EVENT: {"verdict": MAJORITY.broken("wrong", events=[SENT], event=ANSWERED)},
    Check.MESSAGE_NOT_DELIVERY: {"verdict": MAJORITY.broken("wrong", events=[ARRIVED, ANSWERED])},
    Check.CLUE_HAS_EVENTS: {"clue": Clue("server 0 asked")},
    Check.TIMES_OF_A_CLUE: {"clue": Clue("server 0 asked at 0.002 s", (SENT,))},
    Check.CLUE_IS_EARLIER: {"clue": Clue("the answer arrived at 0.004 s", (ANSWER_ARRIVED,))},
    Check.EVENT_OF_A_CALL: {"sender": TRUE["sender"]._replace(function="start()")},
    Check.HANDLED_MESSAGE: {"handler": TRUE["handler"]._replace(at=1 * MS)},
    Check.RESTART_OF_A_CALL: {"constructor": TRUE["constructor"]._replace(host="0")},
}
CHECKS = set(FALSE)


def examine(check: Check, audit: Audit, *, is_doctored: bool) -> None:
    story, said = Story(), TRUE | (FALSE[check] if is_doctored else {})
    story.rpc("0", "1", VOTE, vote(1), term=1, vote_granted=True)
    story.add(Booted, "1", 2, 0, 0)
    origins = {SENT: Origin(1 * MS, "0", "ticker", ("raft.py:2",), 0, 0)}
    failure: Any = SimpleNamespace(
        events=story.events,
        evidence=SimpleNamespace(recording=Recording(origins=origins, sources={"raft.py": "def ask():\n    send()"})),
        report=SimpleNamespace(causes=SimpleNamespace(chain=[said["sender"], said["handler"], said["constructor"]])),
    )
    named_events.examine_verdict(said["verdict"], story.events, audit)
    named_events.examine_clue(said["clue"], said["verdict"], story.events, audit)
    calls.examine(failure, audit)
