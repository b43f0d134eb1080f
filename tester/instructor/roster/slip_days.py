"""Finds the grades that rest on slip days which the student may not have any more.

The days are spent in the order of the due dates, so they are unknown after a part that these results lack, or whose
grade is in doubt. Each roster entry also has its own slip days, although a student's work can lie in several entries:
in a group that is graded like one student, or under a number while the marking is anonymous.
"""

import math
from collections.abc import Iterator, Mapping

from tester.course.grading.doubts import Doubt, Question
from tester.course.grading.scores import PartScore, SubmissionScore
from tester.course.settings.course_rules import Rules
from tester.instructor.roster.downloads.identity import is_from_system_with_groups
from tester.instructor.roster.roster import Roster, Student
from tester.instructor.roster.whose_work import Counted

type _Scores = Mapping[str, SubmissionScore]


def doubts_about_slip_days(
    roster: Roster,
    rules: Rules,
    scores: _Scores,
    counted: Mapping[str, Mapping[str, Counted]],
    ungraded_parts: Mapping[str, float | None],
) -> dict[tuple[str, str], Doubt]:
    """Maps (roster key, part) to a doubt.

    Args:
        scores: the score in each row of the results, with all other doubts.
        counted: the result of `whose_work` for each part.
        ungraded_parts: as in `Findings`.
    """
    if not rules.slip_days:
        return {}
    due_by_part = {**ungraded_parts, **{part: rules.due_at(part) for part in rules.parts}}
    in_order = sorted(due_by_part, key=lambda part: (due_by_part[part] or math.inf, part))
    used = _used(scores, rules)
    people = [who for who in roster.students.values() if not who.is_team]
    spendings = [
        _Spending(part, people, _groups(counted[part], scores, part), used) for part in in_order if part in counted
    ]
    doubts: dict[tuple[str, str], Doubt] = {}
    for student in people:
        doubts.update(_overspent_by(student, spendings, rules.slip_days))
    for key, score in scores.items():
        doubts |= {(key, part): doubt for part, doubt in _after_unknown_parts(score, in_order)}
    return doubts


def _after_unknown_parts(score: SubmissionScore, in_order: list[str]) -> Iterator[tuple[str, Doubt]]:
    scored_by_part = {scored.part: scored for scored in score.parts}
    lacking = ""
    in_doubt = ""
    for part in in_order:
        scored = scored_by_part.get(part)
        if scored is None:
            lacking = lacking or part
        elif lacking and scored.allowed.slip_days:  # a further part can only leave fewer days
            remedy = f"grade {lacking} into these results too, or take it out of `parts` if it is not assigned"
            yield part, Doubt(Question.SLIP_DAYS, f"the slip days may be spent on {lacking}, {_LACKING}", remedy)
        elif scored.doubts:
            in_doubt = in_doubt or part
        elif in_doubt and _could_use_slip_days(scored):
            evidence = f"the slip days depend on {in_doubt}, whose grade is withheld"
            yield part, Doubt(Question.SLIP_DAYS, evidence, f"settle the grade of {in_doubt}")


def _could_use_slip_days(scored: PartScore) -> bool:
    is_deducted = scored.allowed.points is None and scored.deduction_from(scored.of) > 0
    return is_deducted or scored.allowed.slip_days > 0


class _Spending:
    """The slip days that each person has spent in one part, alone or in one of the `groups`."""

    def __init__(
        self, part: str, people: list[Student], groups: dict[str, str], used: dict[tuple[str, str], int]
    ) -> None:
        self.part = part
        self._groups = groups
        self.days = {who.key: used[self.result_of(who)] for who in people if self.result_of(who) in used}
        """The days of each person who has a result in the part, by roster key."""
        self.most = max(self.days.values(), default=0)
        self.most_of_anonymous = max((self.days.get(who.key, 0) for who in people if who.is_anonymous), default=0)

    def result_of(self, student: Student) -> tuple[str, str]:
        """Returns the (roster key, part) under which the student's work is graded."""
        return self._groups.get(student.key, student.key), self.part


def _overspent_by(
    student: Student, spendings: list[_Spending], slip_days: int
) -> Iterator[tuple[tuple[str, str], Doubt]]:
    """Yields the doubts about one student's several entries. `spendings` must be in the order of the due dates."""
    certain = 0
    possible = 0
    for spending in spendings:
        days = spending.days.get(student.key)
        if days is None:
            # The student's work may be that of another entry. An anonymous entry may be anybody, whereas a student
            # with a name may only be one of the anonymous entries.
            possible += spending.most if student.is_anonymous else spending.most_of_anonymous
            continue
        certain += days
        if days and certain + possible > slip_days:
            yield spending.result_of(student), _IN_GROUPS if certain > slip_days else _HIDDEN


_LACKING = "which is not in these results"
_IN_GROUPS = Doubt(
    Question.SLIP_DAYS,
    "a student would get more slip days than the course gives, because a group's slip days are not charged to its "
    "members",
    "grade the parts with groups again, and pass the grading worksheet to --teams",
)
_HIDDEN = Doubt(
    Question.SLIP_DAYS,
    "the slip days may already have been spent in another part, because anonymous marking hides who used them",
    "reveal the students' identities in the course system, and grade new downloads of the anonymous parts",
)


def _used(scores: _Scores, rules: Rules) -> dict[tuple[str, str], int]:
    """Maps (roster key, part) to the slip days that the part has cost. Parts that share their days count them once."""
    used = {}
    for key, score in scores.items():
        paid: dict[object, int] = {}
        for part in (part for part in score.parts if part.submission.digest):
            together = part.submission.origin, rules.due.get(part.part), part.submission.days_late
            used[key, part.part] = max(0, part.allowed.slip_days - paid.get(together, 0))
            paid[together] = paid.get(together, 0) + used[key, part.part]
    return used


def _groups(counted: Mapping[str, Counted], scores: _Scores, part: str) -> dict[str, str]:
    """Maps each member of a course system's group that is graded like one student in `part` to the group's key.

    A member who has a result of their own, such as points by hand, does not get the group's.
    """
    own = {key for key, score in scores.items() for of in score.parts if of.part == part and of.is_graded}
    return {
        key: entry.row
        for key, entry in counted.items()
        if key not in own and entry.row != key and is_from_system_with_groups(entry.work.handed_in)
    }
