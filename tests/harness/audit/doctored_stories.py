"""The stories of real failures, and changes that make one of their events false."""

from __future__ import annotations

import copy
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from tester.report.story.events import Kind, StoryEvent
from tests.harness.audit import story_checks
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import failure_of
from tests.harness.solutions import plant_mutant

_EARLY_COMMIT = "commit-index-taken-from-any-heartbeat", "test_rejoin"
_NO_LEADER = "vote-outlives-its-term", "test_re_election"


class Case(NamedTuple):
    """The last event of `kind` in the story of `run` gets another value for `attribute`."""

    run: tuple[str, str]
    kind: Kind
    attribute: str
    change: Callable[[StoryEvent], object]


CHECKS = {
    Check.STORY_IN_ORDER: Case(_NO_LEADER, Kind.ROLE, "is_failure", lambda event: True),
    Check.ARROW_ENDS: Case(_NO_LEADER, Kind.MESSAGE, "target", lambda event: event.host),
    Check.ARROW_FATE: Case(_NO_LEADER, Kind.MESSAGE, "kind", lambda event: Kind.LOST),
    Check.ARROW_LABEL: Case(_NO_LEADER, Kind.MESSAGE, "text", lambda event: "yes, term 999"),
    Check.NOTE_HAPPENED: Case(_EARLY_COMMIT, Kind.ACTION, "text", lambda event: "applies 999: x"),
    Check.FAULT_HAPPENED: Case(_NO_LEADER, Kind.FAULT, "text", lambda event: "paused"),
    Check.ROLE_WAS_SHOWN: Case(_NO_LEADER, Kind.ROLE, "text", lambda event: "leader, term 999"),
    Check.CHANGE_WAS_RECORDED: Case(_EARLY_COMMIT, Kind.CHANGE, "text", lambda event: "commit_index = 999"),
    Check.CALL_OF_AN_EVENT: Case(_NO_LEADER, Kind.REPEAT, "call", lambda event: 1),
    Check.FOLD_IS_TRUE: Case(_NO_LEADER, Kind.FOLD, "text", lambda event: "99.0 s later"),
    Check.REPEAT_IS_TRUE: Case(_NO_LEADER, Kind.REPEAT, "text", lambda event: "no server asks for votes"),
}


def examine(check: Check, audit: Audit, *, is_doctored: bool) -> None:
    case = CHECKS[check]
    mutant, test = case.run
    with TemporaryDirectory() as folder, failure_of(plant_mutant(mutant, Path(folder, "mine")), test, 1) as failure:
        story = copy.deepcopy(failure.report.story)
        if is_doctored:
            event = [event for event in story.events if event.kind == case.kind][-1]
            setattr(event, case.attribute, case.change(event))
        story_checks.examine(story, failure, audit)
