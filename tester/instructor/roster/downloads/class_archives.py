"""Finds the students' submissions in an archive of a whole class.

    class.zip:  ann/raft/…                  all folders with code are read in one pass
                bob/hand-in.zip, cid.zip    inner archives are only listed; each is read later in its own process

The submissions may be inside a wrapper folder.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from raftlab.handed_in import ARCHIVES
from tester.course.submission.folders_and_archives import (
    MOST_ARCHIVE,
    MOST_FILE,
    FileType,
    Member,
    SubmissionSource,
    archive_source,
)
from tester.course.submission.member_paths import checked, is_passed_over, plain_path
from tester.instructor.roster.downloads.download_names import is_download
from tester.parts import PACKAGES

_MOST_WRAPPERS = 3
_DEEPEST = 2


@dataclass
class _Entry:
    """A top-level file or folder in a class's archive. It usually holds one student's work.

    Attributes:
        archives: the paths of the nested archives that may hold the submission, relative to the class's archive.
        inside: a (path, member) pair for everything in the entry. The path is relative to the entry.
    """

    is_folder: bool = False
    has_code: bool = False
    archives: list[str] = field(default_factory=list)
    inside: list[tuple[str, Member]] = field(default_factory=list)


class ClassArchive:
    """An archive that may hold the submissions of a whole class. It is opened only once.

    Attributes:
        folder: the name of the wrapper folder around the submissions, or "" if there is none.
        names: the names of the entries, which are the files and folders at the top of the archive or of the wrapper.
            The list is empty if the archive is a single submission.

    Args:
        only_downloads: if True, the archive counts as a class only if a course system named its entries. If False,
            several entries that hold code or archives are enough.

    Raises:
        Refused: the archive cannot be read.
    """

    def __init__(self, path: Path, *, only_downloads: bool) -> None:
        self._source = archive_source(path, is_class=True)
        self.folder = ""
        self.names: list[str] = []
        members = [(plain_path(member.path), member) for member in self._source.members()]
        _check_top(member for _, member in members)
        for _ in range(_MOST_WRAPPERS):
            self._entries = _entries(members)
            if _is_class(self._entries, self.folder or path.stem, only_downloads=only_downloads):
                self.names = sorted(self._entries)
                break
            inner = next(iter(self._entries), "")
            if len(self._entries) != 1 or not self._entries[inner].is_folder or inner in PACKAGES:
                break
            self.folder = inner
            members = self._entries[inner].inside
        self._contents: Mapping[str, bytes] | None = None

    def is_folder(self, name: str) -> bool:
        return self._entries[name].is_folder

    def archives(self, name: str) -> list[str]:
        """Returns the paths of the archives in the entry `name`. If the entry is an archive, returns its own path."""
        return self._entries[name].archives

    def source_of(self, name: str) -> SubmissionSource:
        """Returns the files of the folder `name`. The first call reads and caches the code of all students."""
        if self._contents is None:
            entries = self._entries.values()
            code = {member.path for entry in entries for path, member in entry.inside if _is_code(path, member)}
            self._contents = self._source.read(code)
        return _StudentFiles(self._entries[name].inside, self._contents, self._source)

    def uncached_source_of(self, name: str) -> SubmissionSource:
        """Like `source_of`, but reads no other student's code. If the entry is a file, the source has only that."""
        return _StudentFiles([(path or name, member) for path, member in self._entries[name].inside], {}, self._source)

    def contents_of(self, name: str) -> dict[str, bytes]:
        """Returns the content of each file in the entry `name`, by relative path.

        If the entry is itself a file, its relative path is "".
        """
        files = {member.path: path for path, member in self._entries[name].inside if member.kind is FileType.FILE}
        return {files[path]: content for path, content in self._source.read(files, MOST_ARCHIVE).items()}


def _check_top(members: Iterable[Member]) -> None:
    """Refuses an unsafe name at the top. The rest of a path is checked with its submission, and refuses only that."""
    list(checked(Member(re.sub(r"(?s)(?<=[^/])/.*", "", member.path), member.kind) for member in members))


def _entries(members: Sequence[tuple[str, Member]]) -> dict[str, _Entry]:
    """Groups (path, member) pairs by the top-level file or folder that they belong to."""
    entries: dict[str, _Entry] = {}
    for path, member in members:
        top, *rest = path.split("/")
        if not path or is_passed_over([top]):
            continue
        entry = entries.setdefault(top, _Entry())
        entry.is_folder |= bool(rest) or member.kind is FileType.FOLDER
        inside = "/".join(rest)
        entry.inside.append((inside, member))
        entry.has_code |= _is_code(inside, member)
        if member.kind is FileType.FILE and len(rest) <= _DEEPEST and _is_archive(path) and not is_passed_over(rest):
            entry.archives.append(member.path)
    return entries


def _is_class(entries: Mapping[str, _Entry], folder: str, *, only_downloads: bool) -> bool:
    if entries.keys() & set(PACKAGES):
        return False
    if only_downloads or is_download(entries, folder):
        return is_download(entries, folder)
    with_code = sum(entry.has_code for entry in entries.values())
    with_archives = sum(bool(entry.archives) and not entry.has_code for entry in entries.values())
    return with_code > 1 or with_archives > 1  # one of each is a student's work with an archive beside it


def _is_code(path: str, member: Member) -> bool:
    is_code = member.kind is FileType.FILE and path.endswith(".py")
    return is_code and any(part in PACKAGES for part in path.split("/")[:2])


def _is_archive(path: str) -> bool:
    return path.lower().endswith(ARCHIVES)


class _StudentFiles:
    """A `SubmissionSource` for one student's folder in a class's archive.

    Args:
        inside: the folder's members, each with its path relative to the folder.
        contents: the files that have been read already, by their path in the class's archive.
        whole: the class's archive, from which any other file is read.
    """

    def __init__(
        self, inside: Sequence[tuple[str, Member]], contents: Mapping[str, bytes], whole: SubmissionSource
    ) -> None:
        self._inside, self._contents, self._whole = inside, contents, whole

    def members(self) -> Iterator[Member]:
        return (Member(path, member.kind) for path, member in self._inside)

    def read(self, paths: Collection[str], most: int = MOST_FILE) -> dict[str, bytes]:
        places = {path: member.path for path, member in self._inside if path in paths}
        helpers = {place for place in places.values() if place not in self._contents}
        more = self._whole.read(helpers, most) if helpers else {}
        return {path: more[place] if place in helpers else self._contents[place] for path, place in places.items()}
