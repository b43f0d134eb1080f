"""Turns the files that were read from a class into one submission for each student.

A course system's download may have several files for one student, or one file for several students. This module goes by
the names in the download. A later step matches those names with the roster.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from tester.course.submission.graded_files import one_line
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import readable, safe_name
from tester.instructor.platforms.owner import Owner

__all__ = ["Taken", "one_for_each_student", "one_of"]


@dataclass(frozen=True)
class Taken:
    """The result of reading one submission.

    Attributes:
        committed_at: the time of the last commit to a graded file, in seconds since 1970. None if the submission is not
            a git repository.
        among: the path of the class's folder or archive in which the submission was found. "" if the user named the
            submission itself on the command line.
        handed_in: the name of the submission's file or folder.
        owners: the authors, according to the course system. Empty if the file is not from a course system's download.
    """

    result: Submission | Refusal
    committed_at: float | None = None
    among: str = ""
    handed_in: str = ""
    owners: tuple[Owner, ...] = ()

    @property
    def original(self) -> str:
        return self.result.original or self.result.name


def one_for_each_student(read: Sequence[Taken]) -> list[Taken]:
    """Returns one submission for each owner in a download. Submissions without an owner are returned unchanged."""
    groups: dict[tuple[str, str, str], dict[str, Taken]] = {}
    for taken in read:
        for owner in taken.owners:
            name = safe_name(owner.student)
            original = "" if name == owner.student else readable(owner.student)
            result = replace(taken.result, name=name, original=original, handed_in=taken.handed_in)
            files = groups.setdefault((taken.among, owner.student, owner.number), {})
            files[taken.handed_in] = replace(taken, result=result, owners=(owner,))
    return [*(taken for taken in read if not taken.owners), *map(one_of, groups.values())]


def one_of(files: Mapping[str, Taken]) -> Taken:
    """Chooses a student's submission from `files`, which maps each file name to the result of reading that file.

    Returns a refusal if no file can be graded, or if two files can be graded but contain different code.
    """
    if len(files) == 1:
        return next(iter(files.values()))
    valid = {file: taken for file, taken in files.items() if isinstance(taken.result, Submission)}
    refused = {file: taken.result.reason for file, taken in files.items() if isinstance(taken.result, Refusal)}
    chosen = next(iter((valid or files).values()))
    if not valid:
        reasons = "; ".join(reason if file in reason else f"{file}: {reason}" for file, reason in refused.items())
        return _refused(chosen, reasons, files)
    if len({taken.result.digest for taken in valid.values() if isinstance(taken.result, Submission)}) > 1:
        reason = f"{' and '.join(sorted(valid))} differ, and each could be the submission: hand in only one"
        return _refused(chosen, reason, files)
    assert isinstance(chosen.result, Submission)
    notes = [f"{file} was not graded: {reason.removeprefix(f'{file}: ')}" for file, reason in refused.items()]
    return replace(chosen, result=replace(chosen.result, notes=(*chosen.result.notes, *map(one_line, notes))))


def _refused(chosen: Taken, reason: str, files: Mapping[str, Taken]) -> Taken:
    """Returns a single refusal that covers all of a student's `files`. The refusal takes its names from `chosen`."""
    results = [taken.result for taken in files.values()]
    hashes = sorted(work.content if isinstance(work, Refusal) else work.digest for work in results)
    content, first = hashlib.sha256(" ".join(hashes).encode()).hexdigest(), chosen.result
    return replace(chosen, result=Refusal(first.name, one_line(reason), first.original, (), first.handed_in, content))
