"""Chooses the picture of a failure by the kind of its verdict."""

from __future__ import annotations

from labrpc.base.code_rules import ENDS_AFTER_KILL, IS_IMPLEMENTED
from labrpc.base.verdict import Verdict
from tester.judge.convergence import CONVERGES
from tester.judge.data_races import NO_RACE
from tester.judge.election_timers import NEW_TIMEOUT, STARTS_AS_FOLLOWER, TIMER_RESET
from tester.judge.following import CONSISTENCY_CHECK, FOLLOWS
from tester.judge.graded_rules import FEW_RPCS, QUIET_RESTART, STEADY_TERM
from tester.judge.progress import APPLIED_IN_TIME
from tester.judge.trace.run_elements import RunTrace
from tester.report.clues.rule_groups import NO_LEADER
from tester.report.timeline.pictures.logs import logs_picture
from tester.report.timeline.pictures.operations import operations_picture
from tester.report.timeline.pictures.picture import Picture, Scene
from tester.report.timeline.pictures.promises import promises_picture
from tester.report.timeline.pictures.strips import strips_picture

__all__ = ["picture_of"]

_OF_ELECTIONS = (*NO_LEADER, STEADY_TERM, QUIET_RESTART, NEW_TIMEOUT, TIMER_RESET, STARTS_AS_FOLLOWER)
"""The rules about the course of elections over time. A sequence diagram has too few rows to show that."""

_LASTING_NS = 1_000_000_000


def picture_of(trace: RunTrace, verdict: Verdict) -> Picture | None:
    """Returns None if no state explains the failure, as for a double vote, an exception or a data race."""
    if verdict.breaks(NO_RACE, IS_IMPLEMENTED, ENDS_AFTER_KILL):
        return None
    scene = Scene(trace, verdict)
    if picture := promises_picture(scene) or operations_picture(scene):
        return picture
    if not _shows_raft(scene):
        return None
    if _is_about_elections(scene):
        return strips_picture(scene)
    return logs_picture(scene) if _is_about_logs(scene) else None


def _shows_raft(scene: Scene) -> bool:
    """Whether the servers have roles. Those that have sent nothing at all may still have told the test theirs."""
    if not scene.cast:
        return False
    if scene.trace.messages:
        return scene.trace.has_raft
    return any(call.name == "get_state" for call in scene.trace.calls)


def _is_about_elections(scene: Scene) -> bool:
    if scene.verdict.breaks(APPLIED_IN_TIME, CONVERGES):  # without a lasting leader, it is the elections that fail
        return "follower" not in scene.facts and not _has_lasting_leader(scene)
    return scene.verdict.breaks(*_OF_ELECTIONS)


def _has_lasting_leader(scene: Scene) -> bool:
    leaders = [span for span in scene.trace.roles if span.role == "L" and span.lane in scene.cast]
    if not leaders:
        return False
    last = leaders[-1]
    return last.last_append - last.start > _LASTING_NS and scene.trace.end - last.last_append < _LASTING_NS


def _is_about_logs(scene: Scene) -> bool:
    if scene.verdict.breaks(APPLIED_IN_TIME, CONVERGES, CONSISTENCY_CHECK, FOLLOWS, FEW_RPCS):
        return True
    is_of_a_start = any(call.name == "start" and call.end is not None for call in scene.named_calls)
    return scene.verdict.index is not None or is_of_a_start
