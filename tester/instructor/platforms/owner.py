"""The author of a submission, as given by the submission's file name in a download."""

from __future__ import annotations

from dataclasses import dataclass

__all__ = ["Owner"]


@dataclass(frozen=True)
class Owner:
    """The student, or the group of students, who made a submission.

    Attributes:
        student: the name, as the course system writes it.
        system: `Moodle`, `Canvas`, `Gradescope` or `GitHub`.
        number: tells students of the same name apart within one download; "" if the system has none there.
        is_late: the system marks the submission as late.
        also: the e-mail address and the student's number at the university, as far as they are known.
    """

    student: str
    system: str
    number: str = ""
    is_late: bool = False
    also: tuple[str, ...] = ()
