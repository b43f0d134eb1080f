"""A doubt is the reason why a grade is withheld. It holds what the course's files show, and how to settle it."""

import enum
from dataclasses import dataclass


class Question(enum.StrEnum):
    """What is not known about a grade. The values appear in class.json."""

    WHO = "who"
    """Which student a file or a line of a list refers to."""
    WHICH_WORK = "which work"
    """Which of several graded submissions counts."""
    UNGRADED_WORK = "ungraded work"
    """What a submission earns that a list or the download shows, but that has not been graded."""
    TIME = "time"
    """When the graded files were submitted."""
    DEADLINE = "deadline"
    """From which deadline the listed lateness counts."""
    EXCEPTION = "exception"
    """Which of several extensions or points by hand applies."""
    SLIP_DAYS = "slip days"
    """How many slip days the student has left for this part."""


@dataclass(frozen=True)
class Doubt:
    """`evidence` and `remedy` are for the instructor. They may name other students, so no student's report has them."""

    question: Question
    evidence: str
    remedy: str

    def __str__(self) -> str:
        return f"{self.evidence}; {self.remedy}"
