"""Chooses the picture of a failure by the kind of its verdict."""

from __future__ import annotations

from labrpc.base.code_rules import IS_IMPLEMENTED
from labrpc.base.verdict import Verdict
from tester.judge.answers import VOTE_STAYS
from tester.judge.convergence import CONVERGES
from tester.judge.data_races import NO_RACE
from tester.judge.elections import ONE_VOTE
from tester.judge.following import CONSISTENCY_CHECK, FOLLOWS
from tester.judge.graded_rules import FEW_RPCS
from tester.judge.progress import APPLIED_IN_TIME
from tester.judge.trace.run_elements import RunTrace
from tester.report.timeline.pictures.logs import logs_picture
from tester.report.timeline.pictures.operations import operations_picture
from tester.report.timeline.pictures.picture import Picture, Scene
from tester.report.timeline.pictures.promises import promises_picture
from tester.report.timeline.pictures.strips import strips_picture

__all__ = ["picture_of"]


def picture_of(trace: RunTrace, verdict: Verdict) -> Picture | None:
    """Returns None if there is nothing to draw: for a data race, for unwritten code, or if no message was sent."""
    if verdict.breaks(NO_RACE, IS_IMPLEMENTED):
        return None
    scene = Scene(trace, verdict)
    if picture := promises_picture(scene) or operations_picture(scene):
        return picture
    if not trace.messages and not any(call.name == "get_state" for call in trace.calls):
        return None
    if verdict.breaks(ONE_VOTE, VOTE_STAYS) or not scene.cast or (trace.messages and not trace.has_raft):
        return None
    return (_is_about_logs(scene) and logs_picture(scene)) or strips_picture(scene)


def _is_about_logs(scene: Scene) -> bool:
    verdict = scene.verdict
    if verdict.breaks(APPLIED_IN_TIME, CONVERGES):  # without a lasting leader, it is the elections that fail
        leaders = [span for span in scene.trace.roles if span.role == "L" and span.lane in scene.cast]
        is_led = any(span.start + 1_000_000_000 < span.last_append > scene.trace.end - 1e9 for span in leaders[-1:])
        return is_led or "follower" in verdict.facts
    is_of_a_start = any(call.name == "start" and call.end is not None for call in scene.named_calls)
    return verdict.index is not None or is_of_a_start or verdict.breaks(CONSISTENCY_CHECK, FOLLOWS, FEW_RPCS)
