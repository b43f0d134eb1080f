"""Refuses an extension that is entered in two places, because it would count twice."""

from __future__ import annotations

from pathlib import Path

from labrpc.errors import UsageError
from tester.course.grading.allowances import Allowance
from tester.course.settings.course_rules import Rules
from tester.course.submission.submission import Submission
from tester.instructor.roster.exceptions_list import exceptions_beside
from tester.instructor.roster.semester_records import SemesterRecords
from tester.instructor.spreadsheets.safe_text import plain


def check_extended_once(records: SemesterRecords, rules: Rules, course_file: Path | None) -> None:
    """Raises `UsageError` if the exceptions, the list of late work or the course system repeat an extension."""
    exceptions = exceptions_beside(course_file) or "exceptions.csv"
    for key, works in records.counted().items():
        for part, work in works.items():
            if not isinstance(work, Submission):
                continue
            grant = records.exceptions.get(key, {}).get(part, Allowance())
            if places := _two_places(work, grant, rules, part, str(exceptions)):
                raise UsageError(
                    f"{plain(records.roster.titles()[key])} has an extension for {part} both {places}, so it would "
                    f"count twice; keep the whole extension in one place, and grade {part} again"
                )


def _two_places(work: Submission, grant: Allowance, rules: Rules, part: str, exceptions: str) -> str:
    """Names two places whose extensions would add up, or returns ""."""
    arrival, due = work.arrival, rules.due_at(part)
    late_list = "the list of late work (--submitted)"
    if (grant.extension or grant.until) and (arrival.extension or arrival.until):
        return f"in {exceptions} and in {late_list}"
    # A new deadline replaces the course system's extension, but a number of days would be added to it.
    if arrival.is_late_despite_extension(due) and (grant.extension or arrival.extension):
        return f"in {exceptions if grant.extension else late_list} and in the course system"
    return ""
