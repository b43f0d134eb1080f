"""Chooses the graded files of one submission, in any format.

    SubmissionSource --files_of--> raft/**/*.py, kvraft/**/*.py, …, the paths of all other files, notes for the student

The graded packages are at the submission's top or one folder down. A module or package next to them is graded too, if
they import it. A malicious or ambiguous submission is refused, with a reason. An invalid file is merely left out if the
graded parts do not import it.
"""

from __future__ import annotations

import codecs
import contextlib
import itertools
import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from labrpc.compiler.outline import may_be_a_helper, outline_of
from raftlab.handed_in import ARCHIVES
from tester.course.submission.folders_and_archives import (
    MOST_FILE,
    FileType,
    FolderSource,
    Member,
    Refused,
    SubmissionSource,
)
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.member_paths import checked, folded, is_passed_over, plain_path
from tester.course.submission.package_root import package_list, package_root
from tester.course.submission.submission_names import is_name
from tester.parts import ELECTIVE, PACKAGES, packages_of

MOST_FILES = 300
MOST_TOTAL = 4 << 20
"""The limit on the total size of a submission's graded files, in bytes."""
MOST_LEFT_OUT = 50
OTHER_ARCHIVES = (".rar", ".7z", ".gz", ".xz", ".bz2", ".zst")
"""The file name suffixes of archives that cannot be read."""

_MOST_NOTES = 5
_COOKIE = re.compile(rb"^[ \t\f]*#.*?coding[:=][ \t]*([-\w.]+)")
"""Matches a comment that declares the encoding of a Python file (PEP 263)."""
_NO_CODE = re.compile(rb"[ \t\f]*(?:#.*)?")
_UTF_8 = ("utf-8", "utf8", "utf_8", "utf-8-sig")


class GradedFiles(NamedTuple):
    """The result of choosing a submission's graded files.

    Attributes:
        files: the contents of the graded files, by their path below the folder that contains the packages.
        left_out: the paths of the other files. A long list is cut short.
        notes: remarks for the student.
    """

    files: dict[str, bytes]
    left_out: list[str]
    notes: list[str]


def one_line(text: str) -> str:
    """Makes a text from a submission safe to print: it gets at most 500 characters, all of which are printable."""
    return "".join(character if character.isprintable() else "?" for character in text)[:500]


def files_of(source: SubmissionSource, parts: Collection[str] = ()) -> GradedFiles:
    """Chooses the graded files of `source`, and reads them.

    Args:
        parts: the parts that are graded. A faulty file or package that they do not import is left out, with a note.
            If empty, every file counts as imported.

    Raises:
        Refused: there is nothing to grade, or something is not allowed.
    """
    members = list(checked(source.members()))
    needed = {package for part in parts for package in packages_of(part)}
    try:
        return _Selection(source, members).graded_files(needed)
    except Refused as refusal:
        # A problem in the folder of an elective part must not cost the points of the other parts.
        for packages in _subsets(_spare_packages(members, needed)):
            found = _files_without(packages, source, members, needed)
            if found is not None:
                note = f"ignored {package_list(packages)}: {one_line(str(refusal))}"
                return found._replace(notes=[note, *found.notes])
        raise


def _spare_packages(members: Iterable[Member], needed: Collection[str]) -> list[str]:
    """Returns the packages among `members` that are elective, or that belong to none of the graded parts."""
    present = {_package_of(member) for member in members}
    spare = {*ELECTIVE.values()}
    if needed:  # otherwise all parts are graded
        spare |= {package for package in PACKAGES if package not in needed}
    return [package for package in PACKAGES if package in present and package in spare]


def _subsets(packages: Sequence[str]) -> Iterator[tuple[str, ...]]:
    """Yields the non-empty subsets of `packages`, the smallest first, so that as little as possible is left out."""
    for size in range(1, len(packages) + 1):
        yield from itertools.combinations(packages, size)


def _files_without(
    packages: Collection[str], source: SubmissionSource, members: Iterable[Member], needed: Collection[str]
) -> GradedFiles | None:
    """Chooses the graded files as if the submission lacked `packages`.

    Returns None if the rest is refused too, or if the rest imports one of these packages that is not elective.
    """
    rest = [member for member in members if _package_of(member) not in packages]
    not_elective = {*packages} - {*ELECTIVE.values()}
    with contextlib.suppress(Refused):
        found = _Selection(source, rest).graded_files(needed)
        if imported_modules(needed, found.files).isdisjoint(not_elective):
            return found
    return None


def _package_of(member: Member) -> str:
    """Returns the graded package that `member` is in, at the top or one folder down, or "" if there is none."""
    names = {folded(name) for name in plain_path(member.path).split("/")[:2]}
    return next((package for package in PACKAGES if package in names), "")


class _Selection:
    """One attempt to choose the graded files among some members of a source.

    The root is the folder that contains the graded packages. The attempt raises `Refused` if it fails.
    """

    def __init__(self, source: SubmissionSource, members: Sequence[Member]) -> None:
        self._source = source
        self._stored = _by_plain_path(members)
        """The members as the source stores them, by their plain path."""
        self._members = [Member(plain_path(member.path), member.kind) for member in members]
        self._root = package_root(self._members)
        self._wanted: dict[str, str] = {}
        """Maps the path below the root of each file to grade to the path under which the source stores the file."""
        self._others: list[str] = []
        """The plain paths of the files that are no modules of a graded package."""
        self._faults: dict[str, Refused] = {}
        """What is wrong with each invalid file, by the file's path below the root."""

    def graded_files(self, needed: Collection[str]) -> GradedFiles:
        """Reads the graded packages and their helpers. `needed` has the packages of the parts that are graded."""
        self._sort_members()
        files = self._read_with_helpers()
        self._remove_invalid_source(files)
        self._refuse_imported_faults(files, needed)

        helpers_and_modules = {self._root + path for path in self._wanted}
        left_out = [path for path in self._others if path not in helpers_and_modules]
        invalid = [self._root + path for path in self._faults]
        notes = [*self._notes_on_faults(), *_notes_on_left_out(left_out, self._root)]
        return GradedFiles(files, _shortened([*left_out, *invalid]), notes)

    def _sort_members(self) -> None:
        """Puts each file into `_wanted`, `_others` or `_faults`, judging only by its path and its type."""
        for member in self._members:
            path = member.path.removeprefix(self._root)
            try:
                if member.path.startswith(self._root) and _is_wanted(Member(path, member.kind)):
                    self._wanted[path] = self._stored[member.path].path
                elif member.kind is not FileType.FOLDER:
                    self._others.append(member.path)
            except Refused as fault:
                self._faults[path] = fault

    def _read_with_helpers(self) -> dict[str, bytes]:
        """Reads the wanted files and the helpers that they import. Returns the contents, sorted by path."""
        files: dict[str, bytes] = {}
        # A helper may import further helpers, so this repeats until no new file turns up.
        while unread := {path: stored for path, stored in self._wanted.items() if path not in files}:
            _check_clashes(self._wanted)
            if len(self._wanted) > MOST_FILES:
                raise Refused(f"it has {len(self._wanted)} Python files to grade; at most {MOST_FILES} are allowed")
            contents = self._source.read(set(unread.values()))
            files |= {path: contents[stored] for path, stored in unread.items()}
            if sum(map(len, files.values())) > MOST_TOTAL:
                raise Refused(f"the files to grade exceed the limit of {MOST_TOTAL >> 20} MiB in total")
            self._want_helpers(_imported_helpers(files[path] for path in unread))
        return dict(sorted(files.items()))

    def _want_helpers(self, names: Collection[str]) -> None:
        """Adds the modules and packages with these `names` to `_wanted`, if they lie next to the graded packages."""
        members = dict(self._stored)
        if isinstance(self._source, FolderSource):  # a folder lists the files of a helper package only on request
            for name in sorted(names):
                for member in checked(self._source.helper_package(self._root + name)):
                    members[member.path] = member
        for whole_path, member in members.items():
            if not whole_path.startswith(self._root) or member.kind is not FileType.FILE:
                continue
            path = whole_path.removeprefix(self._root)
            top_level_name = path.partition("/")[0].removesuffix(".py")
            if is_name(path) and top_level_name in names:
                self._wanted[path] = member.path

    def _remove_invalid_source(self, files: dict[str, bytes]) -> None:
        """Moves each file that is too large, or is no Python source in UTF-8, from `files` to `_faults`."""
        for path in sorted(self._wanted):
            try:
                _check_source(path, files[path])
            except Refused as fault:
                self._faults[path] = fault
                del files[path]

    def _refuse_imported_faults(self, files: dict[str, bytes], needed: Collection[str]) -> None:
        """Raises the first fault in a file that the graded parts import. The other faulty files can be left out."""
        if not self._faults:
            return
        imported = imported_modules(needed, files)
        # If no parts are named, every file counts as imported. If no valid file is left, there is nothing to grade.
        may_leave_out = bool(needed and files)
        for path, fault in self._faults.items():
            if not may_leave_out or module_of(path) in imported:
                raise fault

    def _notes_on_faults(self) -> list[str]:
        faults = list(self._faults.values())[:_MOST_NOTES]
        return [f"ignored a file that the graded parts do not import: {one_line(str(fault))}" for fault in faults]


def _by_plain_path(members: Iterable[Member]) -> dict[str, Member]:
    """Returns `members` by their plain path. Raises `Refused` if a path occurs twice, unless both are folders."""
    found: dict[str, Member] = {}
    for member in members:
        path = plain_path(member.path)
        if path in found and {member.kind, found[path].kind} != {FileType.FOLDER}:
            raise Refused(f"{path!a} occurs twice")
        found[path] = member
    return found


def _imported_helpers(sources: Iterable[bytes]) -> set[str]:
    """Returns the top-level names that `sources` import, and that may be the student's own modules or packages."""
    names = set()
    for source in sources:
        if len(source) > MOST_FILE:  # `_check_source` rejects this file
            continue
        absolute_imports = [node for node in outline_of(source).imports if not node.level]
        names |= {node.module.partition(".")[0] for node in absolute_imports}
    return {name for name in names if name not in PACKAGES and may_be_a_helper(name)}


def _is_wanted(member: Member) -> bool:
    """Whether `member` is a graded file. Its path must be relative to the submission's root.

    Raises:
        Refused: it is in a graded package, but is not allowed there.
    """
    path = member.path
    parts = path.split("/")
    if parts[0] not in PACKAGES or is_passed_over(parts):
        return False
    if member.kind not in (FileType.FILE, FileType.FOLDER):
        raise Refused(f"{path!a} is {member.kind.value}; only files and folders are allowed")
    if member.kind is FileType.FILE and len(parts) == 1:
        raise Refused(f"{path} is a file but must be a folder")
    if member.kind is FileType.FOLDER or not path.endswith(".py"):
        return False
    if is_name(path):
        return True
    if not (path.isascii() and path.isprintable()):
        raise Refused(f"{path!a} has characters other than A-Z, a-z, 0-9 and _ in its name; rename it")
    return False  # no import statement can name it


def _check_clashes(paths: Iterable[str]) -> None:
    """Refuses two names that some file system would treat as the same."""
    known: dict[str, str] = {}
    for path in sorted(paths):
        parts = path.split("/")
        for end in range(1, len(parts) + 1):
            name = "/".join(parts[:end])
            other = known.setdefault(folded(name), name)
            if other != name:
                raise Refused(f"{other} and {name} are the same name on some systems; rename one")


def _check_source(path: str, content: bytes) -> None:
    """Refuses a file that is too large, or that Python would not read as source code in UTF-8."""
    if len(content) > MOST_FILE:
        raise Refused(f"{path} has more than {MOST_FILE >> 10} KiB, the limit for one file")
    try:
        content.decode("utf-8")
    except UnicodeDecodeError as error:
        raise Refused(f"{path} is not UTF-8 (byte {error.start}); save it as UTF-8") from None
    if b"\0" in content:
        raise Refused(f"{path} contains a NUL byte, so it is not Python source")
    _check_declared_encoding(path, content)


def _check_declared_encoding(path: str, content: bytes) -> None:
    """Refuses a file that declares an encoding other than UTF-8. Python looks for that in the first two lines."""
    lines = re.split(rb"\r\n|\r|\n", content.removeprefix(codecs.BOM_UTF8), maxsplit=2)
    for line in lines[:2]:
        cookie = _COOKIE.match(line)
        if cookie and cookie[1].decode("ascii", "replace").lower() not in _UTF_8:
            raise Refused(f"{path} declares the encoding {cookie[1][:40]!a}; save it as UTF-8 and remove that line")
        if cookie or not _NO_CODE.fullmatch(line):  # then Python ignores the second line
            break


def _shortened(paths: list[str]) -> list[str]:
    shown = [one_line(path) for path in sorted(paths)[:MOST_LEFT_OUT]]
    more = len(paths) - len(shown)
    return [*shown, f"… and {more} more"] if more else shown


def _notes_on_left_out(left_out: Sequence[str], root: str) -> list[str]:
    """Points out files that the student may expect to be graded: an archive, and a module with an invalid name."""
    notes = []
    archives = [path for path in left_out if path.lower().endswith((*ARCHIVES, *OTHER_ARCHIVES))]
    if archives:
        notes.append(f"{one_line(archives[0])} is an archive and was not opened")
    packages = tuple(f"{root}{package}/" for package in PACKAGES)
    in_packages = [path for path in left_out if path.startswith(packages) and not is_passed_over(path.split("/"))]
    misnamed = [path for path in in_packages if path.lower().endswith(".py")]
    if misnamed:
        notes.append(f"{one_line(misnamed[0])} was ignored: Python cannot import a file of that name")
    return notes
