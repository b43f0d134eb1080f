"""The names of students whose work is in repositories called CLASSROOM-ASSIGNMENT-ACCOUNT, as in Classroom 50.

Each of the three may contain hyphens, so only the name of the download's folder says where the account begins; see
`tester.instructor.intake.download_names`. In another folder, a student has another name in each assignment.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from itertools import takewhile

from labrpc.errors import UsageError
from tester.course.submission.submission_names import alike
from tester.instructor.lists.safe_text import plain
from tester.instructor.lists.spreadsheet import SheetRow

__all__ = ["ROSTER", "all_new", "names_in_roster"]

ROSTER = frozenset(("username", "first name", "last name"))
"""Columns of Classroom 50's roster.csv and scores.csv."""


def names_in_roster(rows: Iterable[SheetRow]) -> dict[str, str]:
    """Each account, as `alike` gives it, -> the student's name. Namesakes have their accounts added.

    Raises:
        UsageError: an account has two names.
    """
    names: dict[str, str] = {}
    for row in rows:
        account, name = (
            alike(row.first(["username"])),
            f"{row.first(['first name'])} {row.first(['last name'])}".strip(),
        )
        if account and name and names.setdefault(account, name) != name:
            raise UsageError(f"{row.where}: {account} is {name}, but {names[account]} in a line before")
    all_names = [alike(name) for name in names.values()]
    return {
        account: name if all_names.count(alike(name)) == 1 else f"{name} ({account})" for account, name in names.items()
    }


def all_new(names: Collection[str], earlier: Collection[str]) -> list[str]:
    """A warning if a grading seems to add the students of earlier ones again, under other names."""
    endings = {name.rpartition("-")[2] for name in earlier}
    is_like_one = any(name.rpartition("-")[2] in endings for name in names)
    if not earlier or not set(names).isdisjoint(earlier) or not (len(names) > 1 or is_like_one):
        return []
    words = zip(*(name.split("-")[:-1] for name in names), strict=False)
    assignment = "-".join(each[0] for each in takewhile(lambda each: len(set(each)) == 1, words))
    return [
        plain(f"no name is known from earlier gradings, so {min(names)} and {min(earlier)} count as two students")
        + "; if these are the same students, grade each part again with --only, and either with --names or from a "
        + f"folder that is called as its repositories begin: {plain(assignment) or 'ASSIGNMENT'}-submissions"
    ]
