"""Turns what was read of a class into one submission for each student.

A course system's download may have several files of a student, and one file of several students. Whoever is graded
keeps the same name in every assignment: without the numbers that the system puts into it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from labrpc.errors import UsageError
from tester.course.grade.download_names import Owner
from tester.course.grade.folders_and_archives import plain_name
from tester.course.grade.graded_files import one_line
from tester.course.grade.jobs_and_outcomes import Refusal, Submission
from tester.course.grade.submission_names import alike, readable, safe_name

__all__ = ["Taken", "one_for_each_student", "one_of", "renamed"]


@dataclass(frozen=True)
class Taken:
    """The result of reading one submission.

    Attributes:
        committed_at: for a git repository, when its graded files were last changed, in seconds since 1970.
        among: the folder or archive of many submissions that it was in; "" if it was named itself.
        handed_in: the name of its file or folder.
        owners: whose it is, if a course system's name says so.
        is_certain: a list of names has told the student apart from others of the same name.
    """

    result: Submission | Refusal
    committed_at: float | None = None
    among: str = ""
    handed_in: str = ""
    owners: tuple[Owner, ...] = ()
    is_certain: bool = False

    @property
    def original(self) -> str:
        """The name of the student, or that under which it was handed in."""
        return self.result.original or self.result.name


def one_for_each_student(read: Sequence[Taken], names: Mapping[str, str]) -> list[Taken]:
    """One submission for each student of a download; those without a course system's name stay as they are.

    Args:
        names: a name, as `alike` gives it, -> the student. It is looked up under the name of the file or folder, with
            and without its ending, the student's name with the system's number, that number, and the name alone.

    Raises:
        UsageError: two students have the same name, and `names` does not tell them apart.
    """
    found: list[Taken] = []
    groups: dict[tuple[str, str, str], dict[str, Taken]] = {}
    for taken in read:
        for owner in taken.owners or (None,):
            student = _named(_own_names(taken, owner), names)
            if owner is None:
                found.append(renamed(taken, student) if student else taken)
                continue
            one = replace(taken, owners=(owner,), is_certain=bool(student))
            number = "" if student else owner.number  # that of the name alone may be another student's, too
            student = student or _named([owner.student], names) or owner.student
            groups.setdefault((taken.among, student, number), {})[taken.handed_in] = one
    _check_names(groups)
    return [*found, *(renamed(one_of(files), student) for (_, student, _), files in groups.items())]


def _own_names(taken: Taken, owner: Owner | None) -> list[str]:
    """The names of a submission that no other student's has."""
    its = [taken.handed_in, plain_name(taken.handed_in)]
    return its if owner is None else [*its, f"{owner.student}_{owner.number}", owner.number, *owner.also]


def _named(known: Sequence[str], names: Mapping[str, str]) -> str:
    """The student that `names` gives for one of the names in `known`; "" if there is none."""
    return next((names[alike(name)] for name in known if name and alike(name) in names), "")


def _check_names(groups: Mapping[tuple[str, str, str], Mapping[str, Taken]]) -> None:
    first: dict[tuple[str, str], str] = {}
    for (among, student, _), files in groups.items():
        file = next(iter(files))
        other = first.setdefault((among, student), file)
        if other != file:
            clash = one_line(f"{among} has two students called {student}: {other} and {file}")
            how = (
                "tell them apart with --names FILE, a list with the columns name,student and a line for each of the two"
            )
            raise UsageError(f"{clash}; {how}")


def renamed(taken: Taken, student: str) -> Taken:
    """`taken` as the work of `student`."""
    name = safe_name(student)
    file = taken.handed_in if taken.owners else ""
    result = replace(taken.result, name=name, original="" if name == student else readable(student), handed_in=file)
    return replace(taken, result=result)


def one_of(files: Mapping[str, Taken]) -> Taken:
    """The one of a student's files that is the submission: the only one that can be graded.

    Args:
        files: the name of each file -> the result of reading it.
    """
    if len(files) == 1:
        return next(iter(files.values()))
    valid = {file: taken for file, taken in files.items() if isinstance(taken.result, Submission)}
    refused = {file: taken.result.reason for file, taken in files.items() if isinstance(taken.result, Refusal)}
    chosen = next(iter((valid or files).values()))
    if not valid:
        reasons = "; ".join(reason if file in reason else f"{file}: {reason}" for file, reason in refused.items())
        return replace(chosen, result=Refusal(chosen.result.name, one_line(reasons), chosen.result.original))
    if len({taken.result.digest for taken in valid.values() if isinstance(taken.result, Submission)}) > 1:
        reason = f"{' and '.join(sorted(valid))} differ, and each could be the submission: hand in only one"
        return replace(chosen, result=Refusal(chosen.result.name, one_line(reason), chosen.result.original))
    assert isinstance(chosen.result, Submission)
    notes = [f"{file} was not graded: {reason.removeprefix(f'{file}: ')}" for file, reason in refused.items()]
    return replace(chosen, result=replace(chosen.result, notes=(*chosen.result.notes, *map(one_line, notes))))
