"""Turns the files that were read from a class into one submission for each student.

A course system's download may have several files for one student, or one file for several students. This module goes by
the names in the download. A later step matches those names with the roster.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from tester.course.submission.one_of_several import choose
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import readable, safe_name
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.downloads.saved_time import Saved


@dataclass(frozen=True)
class HandIn:
    """The result of reading one submission.

    Attributes:
        committed_at: the time of the last commit to a graded file, in seconds since 1970. None if the submission is not
            a git repository.
        among: the path of the class's folder or archive in which the submission was found. "" if the user named the
            submission itself on the command line.
        handed_in: the name of the submission's file or folder.
        owners: the authors, according to the course system. Empty if the file is not from a course system's download.
        saved: when the instructor saved the submission, or the archive that has it.
        cut_off, place: as in `Receipt`.
        is_pinned: whether the command line has chosen the commit, by a revision or by the deadline.
    """

    result: Submission | Refusal
    committed_at: float | None = None
    among: str = ""
    handed_in: str = ""
    owners: tuple[Owner, ...] = ()
    saved: Saved = field(default_factory=Saved)
    cut_off: float = 0.0
    place: str = ""
    is_pinned: bool = False

    @property
    def original(self) -> str:
        return self.result.original or self.result.name


def one_for_each_student(read: Sequence[HandIn]) -> list[HandIn]:
    """Returns one submission for each owner in a download. Submissions without an owner are returned unchanged."""
    groups: dict[tuple[str, str, str], dict[str, HandIn]] = {}
    for hand_in in read:
        for owner in hand_in.owners:
            name = safe_name(owner.student)
            original = "" if name == owner.student else readable(owner.student)
            result = replace(hand_in.result, name=name, original=original, handed_in=hand_in.handed_in)
            files = groups.setdefault((hand_in.among, owner.student, owner.number), {})
            files[hand_in.handed_in] = replace(hand_in, result=result, owners=(owner,))
    return [*(hand_in for hand_in in read if not hand_in.owners), *map(one_of, groups.values())]


def one_of(files: Mapping[str, HandIn]) -> HandIn:
    """Chooses a student's submission from `files`, which maps each file name to the result of reading that file."""
    file, result = choose({file: hand_in.result for file, hand_in in files.items()})
    return replace(files[file], result=result)
