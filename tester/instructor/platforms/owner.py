"""The author of a submission, as given by the submission's file name in a download."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class Owner:
    """The student, or the group of students, who made a submission.

    Attributes:
        student: the author's name, as the course system writes it.
        system: "Moodle", "Canvas", "Gradescope" or "GitHub"; "" if the file is not from a course system.
        number: the course system's number for the author, such as Canvas's user ID. It tells namesakes apart within one
            download. "" if the download has no numbers.
        is_late: whether the course system marks the submission as late, or None if it marks no submissions.
        also: the student's (e-mail address, student ID), if known. Only Gradescope's downloads give them.
        upload: the course system's number for this upload, if a later upload always has a higher one.
        alternative: another way to read the file's name, which is right if there is a team with that name.
    """

    student: str
    system: str
    number: str = ""
    is_late: bool | None = None
    also: tuple[str, ...] = ()
    upload: int | None = None
    alternative: Owner | None = None
