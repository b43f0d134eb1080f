"""Lists the names that stand in stored files, as lines of stored_fields.txt.

Most readers skip a field that they do not know, and give a missing one its default. So a file still opens after a field
was renamed, but without that field's value. A sample shows this only for the fields that it happens to have.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import inspect

from kvraft.service.consensus.log_store import Change
from kvraft.service.node.operations import LoggedOperation
from kvraft.service.node.seen import Record
from labrpc.analysis.recording.recording import Recording
from labrpc.analysis.replay.recorded_inbox import Born, Ended, InboxHead, Stepped
from labrpc.base.verdict import Verdict
from labrpc.wire.journal import Event
from tester.base import course_parts
from tester.course.grading.scores import Scale
from tester.course.settings import instructor_table
from tester.course.settings.arrival import Arrival
from tester.course.settings.point_rules import LateRule, TestRule
from tester.course.submission.receipt import Receipt
from tester.engine.shrinking import shrunk_run_file
from tester.engine.status import Status
from tester.histories.history_file import Line
from tester.instructor.gradebook.written_grades import Written
from tester.instructor.roster.roster import Roster
from tester.instructor.roster.saved_lists import SavedList
from tester.instructor.roster.semester_records import Exceptions, Shown, Unplaced
from tester.instructor.roster.todays_rules import CourseFile
from tester.report.drawings.page_cause import PageCause
from tester.report.saved.folder import Failure

_STORED_TYPES = {
    "cause.json": PageCause,
    "failure.json": Failure,
    "grades.sqlite arrival": Arrival,
    "grades.sqlite course-file": CourseFile,
    "grades.sqlite details": Verdict,
    "grades.sqlite exceptions": Exceptions,
    "grades.sqlite late": LateRule,
    "grades.sqlite lists": SavedList,
    "grades.sqlite receipt": Receipt,
    "grades.sqlite roster": Roster,
    "grades.sqlite scales": Scale,
    "grades.sqlite shown": Shown,
    "grades.sqlite status": Status,
    "grades.sqlite tests": TestRule,
    "grades.sqlite unplaced": Unplaced,
    "grades.sqlite written-grades": Written,
    "history": Line,
    "inbox head": InboxHead,
    "inbox records": Born | Stepped | Ended,
    "journal": Event,
    "node log": Change,
    "node operations": LoggedOperation,
    "run.recording": Recording,
    "seen.json": Record,
    "shrunk run": shrunk_run_file._File,
}


def field_lines() -> Iterator[str]:
    for file, kind in _STORED_TYPES.items():
        yield from (f"{file} {name}" for name in names_in(kind))
    yield from (f"course.toml instructor.{key}" for key in instructor_table.KEYS)
    yield from (f"course.toml part.{key}" for key in course_parts.KEYS)


def names_in(kind: object) -> set[str]:
    """Returns the keys, tags and enumerated values that an encoded `kind` can have, each with its path.

    A field of an array has no name in the file. Its place is a number in the paths of what it contains.
    """
    return set(_names(inspect.type_info(kind), (), ()))


def _names(kind: inspect.Type, path: tuple[object, ...], outer: tuple[inspect.Type, ...]) -> Iterator[str]:
    if any(kind is enclosing for enclosing in outer):
        return
    outer = (*outer, kind)
    if getattr(kind, "tag", None) is not None:
        path = (*path, kind.tag)
        yield _dotted(path)
    if isinstance(kind, inspect.EnumType):
        yield from (_dotted((*path, member.value)) for member in kind.cls)
    is_array = isinstance(kind, inspect.NamedTupleType) or getattr(kind, "array_like", False)
    for place, field in enumerate(getattr(kind, "fields", ())):
        inner = (*path, place if is_array else field.encode_name)
        if not is_array:
            yield _dotted(inner)
        yield from _names(field.type, inner, outer)
    contained = [getattr(kind, name) for name in ("type", "item_type", "value_type") if hasattr(kind, name)]
    for item in (*contained, *getattr(kind, "types", ()), *getattr(kind, "item_types", ())):
        yield from _names(item, path, outer)


def _dotted(path: tuple[object, ...]) -> str:
    return ".".join(map(str, path))
