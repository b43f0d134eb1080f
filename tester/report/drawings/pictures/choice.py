"""Chooses the picture of a failure by the kind of its verdict."""

from __future__ import annotations

from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import Verdict
from tester.judge.linearizability import LINEARIZABLE
from tester.report.drawings.pictures.log_rows import restarted_copy
from tester.report.drawings.pictures.logs import logs_picture
from tester.report.drawings.pictures.operations import operations_picture
from tester.report.drawings.pictures.picture import Picture, Scene
from tester.report.drawings.pictures.subject_table import table_picture
from tester.report.story.events import Story
from tester.report.subjects.choice import subject_of
from tester.report.subjects.subject import Subject
from tester.trace.run_elements import RunTrace


def picture_of(
    trace: RunTrace, verdict: Verdict, story: Story | None = None, subject: Subject | None = None
) -> Picture | None:
    """Draws the state at the failing event of `story`, or else at the end of the run.

    Returns None if no state explains the failure, as for a double vote, an exception or a data race.
    """
    failure_times = [event.at for event in story.events if event.is_failure] if story else []
    scene = Scene(trace, verdict, max(failure_times, default=None))
    if scene.topic.failure == "code alone":
        return None
    if restarted_copy(scene) is not None:
        return logs_picture(scene)
    if subject := subject or subject_of(scene):
        if table := subject.table():
            return table_picture(table)
        if subject.is_concise:  # the operations would only repeat the diagram
            return None
    if verdict.breaks(LINEARIZABLE):
        return operations_picture(scene)
    return logs_picture(scene) if trace.has_raft and _is_about_logs(scene) else None


def _is_about_logs(scene: Scene) -> bool:
    if scene.topic.picture == "logs":
        return True
    if any(is_clerk(call.host) or call.name == "submit" for call in scene.named_calls):  # a service is at fault
        return False
    is_of_a_start = any(call.name == "start" and call.end is not None for call in scene.named_calls)
    return scene.verdict.index is not None or is_of_a_start
