"""A plain model of a course system's gradebook, which knows what really happened to each file and each grade.

The tester sees only the exports. From them it must apply the rules in docs/teaching/moodle.md: write every grade that
is missing, repeat none that has arrived in Moodle, and keep what the teacher has entered.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from decimal import Decimal


def as_stored(text: str) -> Decimal:
    """Returns an uploaded grade with the five decimals that Moodle keeps."""
    return round(Decimal(text), 5)


@dataclass
class PlainCell:
    """One student's grade in one assignment.

    Attributes:
        written: the grades that were written since the last upload, or else the grade of that upload.
        attempt: the student's latest submission or reopening at the time when the grade was last written.
        rivals: whether several grades were written for that attempt, without an upload in between.
    """

    grade: Decimal | None = None
    is_by_hand: bool = False
    written: list[Decimal] = field(default_factory=list)
    attempt: object = None
    was_uploaded: bool = False
    rivals: bool = False

    def write(self, grade: Decimal, attempt: object, *, is_uploaded: bool) -> None:
        self.rivals = (
            not self.was_uploaded
            and attempt == self.attempt
            and (self.rivals or self.written[-1:] not in ([], [grade]))
        )
        self.written = [*([] if self.was_uploaded else self.written), grade]
        self.attempt, self.was_uploaded = attempt, is_uploaded
        if is_uploaded:
            self.grade, self.is_by_hand = grade, False

    def edit(self, grade: Decimal) -> None:
        """The teacher enters a grade."""
        self.grade, self.is_by_hand = grade, True

    def must_write(self, points: Decimal, attempt: object, *, is_reopened: bool = False) -> bool | None:
        """Returns whether an upload must have `points`, or None if the exports cannot show what has happened."""
        if self.is_by_hand:
            return False
        is_settled = self.was_uploaded and {*self.written} == {points}
        if self.grade == points:
            return False if is_settled else None
        if self.grade is not None or self.written[-1:] != [points] or attempt == self.attempt:
            return True
        if self.rivals:
            return True  # a new attempt does not show which of the files was uploaded
        return False if is_settled and is_reopened else None
