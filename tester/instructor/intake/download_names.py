"""Finds the author of a submission from the name that a course system gave it in a download.

Zoë Müller_123457_assignsubmission_file             Moodle: the number is another one in each assignment
mullerzoe_LATE_12346_678902_hand-in.zip             Canvas: the student's number, then the file's
submission_439103359                                Gradescope: submission_metadata.yml says whose it is
lab-2a-submissions/lab-2a-zoe                       GitHub Classroom: the assignment, then the account
ds-2a_submissions_2026_10_02_T_08_30_00/ds-2a-zoe   Classroom 50: the classroom, the assignment, then the account
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

import msgspec

from tester.course.submission.folders_and_archives import Refused, plain_name
from tester.course.submission.submission_names import readable

__all__ = ["METADATA", "Owner", "is_download", "owners_in", "submitters_in"]

METADATA = "submission_metadata.yml"
"""The file in Gradescope's download that says whose each submission is."""

_MOODLE = re.compile(r"(?P<student>.+?)(?:_(?P<number>\d+))?_assignsubmission_[a-z]+(?:_.*)?", re.DOTALL)
_CANVAS = re.compile(
    r"(?P<student>\w+?)_(?P<late>LATE_)?(?P<number>\d+)_(?:(?P<file>\d+)_.+|text\.html|link\.html)", re.DOTALL
)
_CANVAS_ANONYMOUS = re.compile(
    r"(?P<late>LATE_)?(?P<student>anon_[A-Za-z0-9]+)_(?:(?P<file>\d+)_.+|text\.html|link\.html)"
)
_GRADESCOPE = re.compile(r"submission_(?P<number>\d+)")
_GITHUB_FOLDER = re.compile(r"(?:-submissions|_submissions_\d{4}_\d\d_\d\d_T_\d\d_\d\d_\d\d)$")
_ANONYMOUS = "Participant"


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


def owners_in(names: Iterable[str], folder: str = "") -> dict[str, Owner]:
    """Name -> its owner, for the files and folders in a download that have a course system's name.

    Args:
        folder: the name of the folder that they are in.
    """
    names = list(names)
    moodle, canvas, others = {}, {}, {}
    files: list[str] = []
    assignment = _GITHUB_FOLDER.sub("", readable(folder)) + "-"
    for name in names:
        text = readable(name)
        if found := _MOODLE.fullmatch(text):
            moodle[name] = Owner(found["student"], "Moodle", found["number"] or "")
        elif found := _CANVAS_ANONYMOUS.fullmatch(text):
            canvas[name] = Owner(found["student"], "Canvas", "", found["late"] is not None)
        elif (found := _CANVAS.fullmatch(text)) and found["student"] == found["student"].lower():
            canvas[name] = Owner(found["student"], "Canvas", found["number"], found["late"] is not None)
            files += [found["file"]] if found["file"] else []
        elif found := _GRADESCOPE.fullmatch(text):
            others[name] = Owner(text, "Gradescope", found["number"])
        elif _GITHUB_FOLDER.search(folder) and text.startswith(assignment):
            others[name] = Owner(plain_name(text).removesuffix(".git").removeprefix(assignment), "GitHub")
    if len(files) > len(set(files)):  # these are dates or the like
        canvas = {}
    return {**_told_apart(moodle), **canvas, **others}


def _told_apart(owners: Mapping[str, Owner]) -> dict[str, Owner]:
    """Where Moodle hides the names, all students are called Participant, in the language of the site."""
    students = {owner.student for owner in owners.values()}
    numbers = {owner.number for owner in owners.values()}
    if students != {_ANONYMOUS} and (len(students) > 1 or len(numbers) < 3):
        return dict(owners)
    return {name: replace(owner, student=f"{owner.student} {owner.number}") for name, owner in owners.items()}


def is_download(names: Iterable[str], folder: str = "") -> bool:
    """Whether files and folders of these names are a course system's download, and so a class, however small."""
    names = list(names)
    return METADATA in names or bool(owners_in(names, folder))


class _Submitter(msgspec.Struct):
    name: str = msgspec.field(name=":name", default="")
    sid: str = msgspec.field(name=":sid", default="")
    email: str = msgspec.field(name=":email", default="")


class _Submission(msgspec.Struct):
    submitters: list[_Submitter] = msgspec.field(name=":submitters", default_factory=list)


def submitters_in(metadata: bytes) -> dict[str, list[tuple[str, str, str]]]:
    """Folder -> name, e-mail address and number of each student, from Gradescope's `submission_metadata.yml`.

    Raises:
        Refused: it is not such a file.
    """
    import yaml  # only this needs it

    loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)  # all values are texts, and no tag has a meaning
    try:
        submissions = msgspec.convert(yaml.load(metadata, Loader=loader), dict[str, _Submission])
    except (yaml.YAMLError, msgspec.ValidationError) as error:
        raise Refused(f"{METADATA} cannot be read: {' '.join(str(error).split())[:200]}") from None
    return {
        folder: [(each.name or each.email or folder, each.email, each.sid) for each in submission.submitters]
        for folder, submission in submissions.items()
    }
