"""Finds a submission's root: the folder that contains the graded packages. It is the top, or one folder down."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from tester.base.text import listed
from tester.course.submission.folders_and_archives import FileType, Member, Refused
from tester.course.submission.member_paths import folded, is_passed_over
from tester.course.submission.submission_names import folder_list
from tester.parts import PACKAGES

_TOP = ""
"""The root of a submission whose packages are at its top. Every other root ends with a /."""


class NothingToGrade(Refused):
    """The submission has no Python files in any graded package, at its top or one folder down."""


class _Place(NamedTuple):
    root: str
    package: str


def package_root(members: Sequence[Member]) -> str:
    """Returns the folder that contains the graded packages, with a trailing /, or "" if they are at the top.

    Raises:
        Refused: there is no such folder, or there are several.
    """
    projects = _projects(members)
    packages_in: dict[str, set[str]] = {}
    for member in members:
        if place := _place_of(member, projects):
            packages_in.setdefault(place.root, set()).add(place.package)

    if not packages_in:
        raise NothingToGrade(
            f"there are no Python files in {folder_list(PACKAGES)}, either at the submission's top level or one "
            "folder down"
        )
    if _TOP in packages_in:
        _check_all_are_at_top(packages_in)
        return _TOP
    if len(packages_in) > 1:
        where = " and ".join(sorted(packages_in)[:3])
        packages = set().union(*packages_in.values())
        raise Refused(f"{folder_list(packages)} is in several folders, {where}: submit only one")
    return next(iter(packages_in))


def package_list(packages: Iterable[str]) -> str:
    """Lists packages as folders, as in "kvraft/ and raft/"."""
    return listed(f"{package}/" for package in sorted(packages))


def _place_of(member: Member, projects: Collection[str]) -> _Place | None:
    """Returns the graded package in which `member` may be code, with the root above it. Returns None if there is none.

    Raises:
        Refused: a folder's name differs from a package's only in its case or its Unicode form.
    """
    names = member.path.split("/")
    if is_passed_over(names) or not _may_be_code(member):
        return None
    # A link may stand for a folder, so its own name counts too.
    folders = names[:-1] if member.kind is FileType.FILE else names
    root = _TOP
    for folder in folders[:2]:
        if root + folder not in projects:
            if folder in PACKAGES:
                return _Place(root, folder)
            if folded(folder) in PACKAGES:
                raise Refused(f"the folder {folder!a} must be called {folded(folder)}")
        root += f"{folder}/"
    return None


def _may_be_code(member: Member) -> bool:
    """Whether `member` is a Python file, or something like a link, whose content is unknown."""
    if member.kind is FileType.FILE:
        return member.path.endswith(".py")
    return member.kind is not FileType.FOLDER


def _check_all_are_at_top(packages_in: Mapping[str, set[str]]) -> None:
    """Refuses a package that exists only one folder down. A second copy of a package at the top is accepted."""
    at_top = packages_in[_TOP]
    for root, packages in packages_in.items():
        if not packages <= at_top:
            raise Refused(
                f"{package_list(at_top)} is at the submission's top level, but {package_list(packages)} is in "
                f"{root}: put both at the top level"
            )


def _projects(members: Sequence[Member]) -> set[str]:
    """Returns the folders that contain a graded package but are not packages themselves.

    Such a folder may be named like a package: the clone of a repository called Raft contains Raft/raft/.
    """
    code = {member.path for member in members if member.kind is FileType.FILE and member.path.endswith(".py")}
    # The group is the path above a package, which has one or two folders.
    above_a_package = re.compile(rf"((?:[^/]+/)?[^/]+)/(?:{'|'.join(PACKAGES)})/")
    folders = {match[1] for match in map(above_a_package.match, code) if match}
    return {folder for folder in folders if f"{folder}/__init__.py" not in code}
