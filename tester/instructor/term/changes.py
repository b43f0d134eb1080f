"""Lists the points that have changed since they were last shown to the instructor.

Each message names the student, the old and the new points, and the cause. The points that were last shown are stored in
`Facts.shown`. So if a command changes points but is interrupted, the next command still lists the change.
"""

from __future__ import annotations

import contextlib
import json
from collections.abc import Collection
from decimal import Decimal

from tester.base.text import some
from tester.course.rules.course_rules import Course
from tester.course.rules.days_late import shown_days
from tester.course.runs.grades_database import Store
from tester.course.runs.scores import PartScore, shown
from tester.course.submission.submission import Submission
from tester.instructor.lists.safe_text import plain
from tester.instructor.term.facts import Facts, Shown, stored_course
from tester.instructor.term.points import Points, derive

__all__ = ["changes", "days_that_stay", "recall_shown"]

_DEDUCTION = "late deduction"


def recall_shown(facts: Facts, store: Store) -> list[str]:
    """Computes `facts.shown` if the database is in the older format 2, which did not store it.

    Returns a warning for each student whose total now differs from the total that the older release wrote to
    class.json.
    """
    if store.fact("shown") or not facts.work:
        return []
    points, warnings = derive(facts, stored_course(store), store.outcomes), []
    changes(facts, points, ())
    with contextlib.suppress(OSError, ValueError, LookupError, TypeError, ArithmeticError):  # it may be gone, or edited
        written = json.loads((store.path.parent / "class.json").read_bytes())["submissions"]
        for score in points.scores.values():
            if score.is_final and (old := Decimal(str(written[score.name]["score"]))) != score.total:
                warnings.append(
                    f"{plain(score.original)}: the total is now {shown(score.total)} points, but class.json had "
                    f"{shown(old)}; this version of raftlab corrects how rounding, penalties and slip days are "
                    "computed (see the changelog)"
                )
    return warnings


def changes(facts: Facts, points: Points, graded: Collection[str]) -> list[str]:
    """Returns a message for each student and part whose points have changed, and updates `facts.shown` to `points`.

    `graded` holds the parts that this command grades. A student's first points in such a part are not a change.
    """
    before, facts.shown, messages, titles = facts.shown, {}, [], facts.roster.titles()
    for key, score in points.scores.items():
        for part in score.parts:
            old = before.get(key, {}).get(part.part)
            is_counted = part.is_graded and part.part not in points.refused.get(key, {})
            if is_counted and (new := old if part.unresolved else Shown(score.original, part.total, _causes(part))):
                facts.shown.setdefault(key, {})[part.part] = new
    for key in dict.fromkeys((*before, *facts.shown)):
        olds, news = before.get(key, {}), facts.shown.get(key, {})
        for name in sorted(olds.keys() | news.keys() - {*graded}):
            old, new = olds.get(name), news.get(name)
            if old and new and old.points == new.points:
                continue
            student = titles.get(key) or (new or olds[name]).name
            gone = (
                "the submission is refused" if name in points.refused.get(key, {}) else "no submission counts any more"
            )
            messages.append(
                plain(
                    f"{student}, {name}: now {shown(new.points) if new else 'no'} points instead of "
                    f"{shown(old.points) if old else 'none'} ({_why(old, new) if new else gone}); "
                    "if you have already uploaded this student's grade, correct it"
                )
            )
    return messages


def days_that_stay(facts: Facts, before: Course, now: Course) -> list[str]:
    """Returns a warning for each part whose due date has moved while some students' days late stay the same.

    The days cannot be recomputed if a list gave only a number of days, and no hand-in time. `before` and `now` are the
    course's old and new rules.
    """
    titles, warnings = facts.roster.titles(), []
    for part in (part for part in before.due if now.due_at(part) != before.due_at(part)):
        work = (works.get(part) for works in facts.work.values())
        late = (entry for entry in work if isinstance(entry, Submission) and entry.days_late)
        if names := [plain(titles[entry.name]) for entry in late if entry.arrival.due_then != now.due_at(part)]:
            text = f"the due date of {part} has moved, but the late days of {some(names)}"
            warnings.append(
                f"{text} are unchanged, because their submission times are unknown; grade their work again with an "
                "updated list in --submitted"
            )
    return warnings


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
