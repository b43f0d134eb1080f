"""Tells the instructor which grades are withheld, and which points have changed since they were last shown.

A message about a change names the student, the old and the new points, and the cause. The points that were last shown
are stored in `SemesterRecords.shown`, so if a command is interrupted, the next one still lists its changes.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from tester.course.grading.doubts import Doubt
from tester.course.grading.scores import PartScore
from tester.course.settings.days_late import shown_days
from tester.course.settings.rounding import shown
from tester.instructor.roster.semester_records import SemesterRecords, Shown
from tester.instructor.roster.standings import Points
from tester.instructor.spreadsheets.safe_text import plain

_DEDUCTION = "late deduction"


def changes(records: SemesterRecords, points: Points, graded: Collection[str]) -> list[str]:
    """Returns a message for each student and part whose points have changed, and updates `records.shown` to `points`.

    `graded` holds the parts that this command grades. A student's first points in such a part are not a change.
    """
    titles = records.roster.titles()
    before = records.shown
    records.shown = _now_shown(points, before)
    messages = []
    for key in dict.fromkeys((*before, *records.shown)):
        olds, news = before.get(key, {}), records.shown.get(key, {})
        for part in sorted(olds.keys() | (news.keys() - {*graded})):
            old, new = olds.get(part), news.get(part)
            if old and new and old.points == new.points:
                continue
            student = titles.get(key) or (new or olds[part]).name
            change = _change(old, new, is_refused=part in points.refused.get(key, {}))
            messages.append(
                plain(f"{student}, {part}: {change}; if you have already uploaded this student's grade, correct it")
            )
    return messages


def _now_shown(points: Points, before: dict[str, dict[str, Shown]]) -> dict[str, dict[str, Shown]]:
    """Returns the new `SemesterRecords.shown`. A part whose points are not yet final keeps its entry from `before`."""
    found: dict[str, dict[str, Shown]] = {}
    for key, score in points.scores.items():
        for part in score.parts:
            if not part.is_graded or part.part in points.refused.get(key, {}):
                continue
            if not part.unresolved and not part.doubts:
                found.setdefault(key, {})[part.part] = Shown(score.original, part.total, _causes(part))
            elif old := before.get(key, {}).get(part.part):
                found.setdefault(key, {})[part.part] = old
    return found


def _change(old: Shown | None, new: Shown | None, *, is_refused: bool) -> str:
    """Describes the new and the old points of a part, and the cause of the change."""
    old_points = shown(old.points) if old else "none"
    if new is not None:
        return f"now {shown(new.points)} points instead of {old_points} ({_why(old, new)})"
    why = "the submission is refused" if is_refused else "no submission counts any more"
    return f"now no points instead of {old_points} ({why})"


def withheld(points: Points, parts: Collection[str]) -> list[str]:
    """Returns a line for each doubt in `parts`, with the names of the students whose grades it withholds."""
    names_by_doubt: dict[tuple[str, Doubt], list[str]] = {}
    for score in points.scores.values():
        for part in (part for part in score.parts if part.part in parts):
            for doubt in part.doubts:
                names_by_doubt.setdefault((part.part, doubt), []).append(plain(score.original))
    return [withheld_line(names, part, doubt) for (part, doubt), names in names_by_doubt.items()]


def withheld_line(names: Iterable[str], parts: str, doubt: Doubt) -> str:
    return f"withheld: {'; '.join(names)} ({parts}): {plain(str(doubt))}"


def _causes(part: PartScore) -> dict[str, str]:
    allowed, work = part.allowed, part.submission
    deduction = part.deduction_from(part.points)
    causes = {
        "submission": work.digest[:8],
        "points of the tests": work.digest and shown(part.points),
        "lateness": work.days_late and shown_days(work.days_late),
        "extension": allowed.extension and shown_days(allowed.extension),
        "slip days": allowed.slip_days,
        _DEDUCTION: deduction and shown(deduction),
        "points by hand": allowed.points is not None and shown(allowed.points),
        "adjustment": allowed.adjustment and shown(allowed.adjustment),
        "reason": " and ".join(map(repr, allowed.reasons)),
    }
    return {name: str(value) for name, value in causes.items() if value}


def _why(old: Shown | None, new: Shown) -> str:
    before, now = old.causes if old else {}, new.causes
    names = [name for name in now | before if before.get(name) != now.get(name)]
    if names == [_DEDUCTION]:
        return "the rules under [late] have changed"
    return "; ".join(f"{name}: {now.get(name, 'none')}, previously {before.get(name, 'none')}" for name in names)
