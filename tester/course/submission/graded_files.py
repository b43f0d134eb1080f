"""Chooses the graded files of one submission, in any format.

    SubmissionSource --files_of--> raft/**/*.py, kvraft/**/*.py, …, the paths of all other files, notes for the student

The graded packages are at the submission's top or one folder down. A module or package next to them is graded too, if
they import it. A malicious or ambiguous submission is refused, with a reason. An invalid file is merely left out if the
graded parts do not import it.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import unicodedata
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from labrpc.hosts.code.outline import may_be_a_helper, outline_of
from tester.base.text import listed
from tester.course.submission.folders_and_archives import (
    ARCHIVES,
    MOST_FILE,
    FileType,
    FolderSource,
    Member,
    Refused,
    SubmissionSource,
)
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.submission_names import PACKAGES, folder_list, is_name
from tester.parts import ELECTIVE, packages_of

__all__ = [
    "MOST_FILES", "OTHER_ARCHIVES", "NothingToGrade", "checked", "files_of", "is_passed_over", "one_line", "plain_path",
]  # fmt: skip

MOST_FILES = 300
MOST_TOTAL = 4 << 20
"""The limit on the total size of a submission's graded files, in bytes."""
MOST_LEFT_OUT = 50
OTHER_ARCHIVES = (".rar", ".7z", ".gz", ".xz", ".bz2", ".zst")
"""The file name suffixes of archives that cannot be read."""

_MOST_NOTES = 5
_MOST_PATH = 4096
_MOST_FOLDERS = 64
_NOT_LOOKED_INTO = ("__MACOSX", "__pycache__")
_COOKIE = re.compile(rb"^[ \t\f]*#.*?coding[:=][ \t]*([-\w.]+)")
_NO_CODE = re.compile(rb"[ \t\f]*(?:#.*)?")
_UTF_8 = ("utf-8", "utf8", "utf_8", "utf-8-sig")


class NothingToGrade(Refused):
    """The submission has no Python files in any graded package, at its top or one folder down."""


def one_line(text: str) -> str:
    return "".join(c if c.isprintable() else "?" for c in text)[:500]


def files_of(source: SubmissionSource, parts: Collection[str] = ()) -> tuple[dict[str, bytes], list[str], list[str]]:
    """Returns the graded files by path, the paths of all other files, and notes for the student.

    Args:
        parts: the parts that are graded. A faulty file or package that they do not import is left out, with a note.
            If empty, every file counts as imported.

    Raises:
        Refused: there is nothing to grade, or something is not allowed.
    """
    members = list(checked(source.members()))
    needed = {package for part in parts for package in packages_of(part)}
    try:
        return _files_among(source, members, needed)
    except Refused as refusal:
        # A problem in the folder of an elective part must not cost the points of the other parts.
        there, elective = {_package_of(member) for member in members}, {*ELECTIVE.values()}
        spare = [name for name in PACKAGES if name in there and (name in elective or (needed and name not in needed))]
        for packages in (some for count in range(len(spare)) for some in itertools.combinations(spare, count + 1)):
            rest = [member for member in members if _package_of(member) not in packages]
            with contextlib.suppress(Refused):
                files, left_out, notes = _files_among(source, rest, needed)
                if imported_modules(needed, files).isdisjoint({*packages} - elective):
                    note = f"ignored {_list(packages)}: {one_line(str(refusal))}"
                    return files, left_out, [note, *notes]
        raise


def _package_of(member: Member) -> str:
    """Returns the graded package that `member` is in, at the top or one folder down, or "" if there is none."""
    names = {_alike(part) for part in plain_path(member.path).split("/")[:2]}
    return next((package for package in PACKAGES if package in names), "")


def _files_among(
    source: SubmissionSource, members: Sequence[Member], needed: Collection[str]
) -> tuple[dict[str, bytes], list[str], list[str]]:
    written: dict[str, Member] = {}
    for member in members:
        path = plain_path(member.path)
        if path in written and {member.kind, written[path].kind} != {FileType.FOLDER}:
            raise Refused(f"{path!a} occurs twice")
        written[path] = member
    plain = [Member(plain_path(member.path), member.kind) for member in members]
    root = _root_of(plain)
    wanted: dict[str, str] = {}
    left_out: list[str] = []
    faults: dict[str, Refused] = {}
    for member in plain:
        path = member.path.removeprefix(root)
        try:
            if member.path.startswith(root) and _is_wanted(Member(path, member.kind)):
                wanted[path] = written[member.path].path
            elif member.kind is not FileType.FOLDER:
                left_out.append(member.path)
        except Refused as fault:
            faults[path] = fault
    files: dict[str, bytes] = {}
    while unread := {path: name for path, name in wanted.items() if path not in files}:
        _check_clashes(wanted)
        if len(wanted) > MOST_FILES:
            raise Refused(f"it has {len(wanted)} Python files to grade; at most {MOST_FILES} are allowed")
        contents = source.read(set(unread.values()))
        files = dict(sorted((files | {path: contents[name] for path, name in unread.items()}).items()))
        if sum(map(len, files.values())) > MOST_TOTAL:
            raise Refused(f"the files to grade exceed the limit of {MOST_TOTAL >> 20} MiB in total")
        wanted |= _helpers(source, written, root, [files[path] for path in unread])
    left_out = [path for path in left_out if not (path.startswith(root) and path.removeprefix(root) in wanted)]
    for path in sorted(wanted):
        try:
            _check_source(path, files[path])
        except Refused as fault:
            faults[path] = fault
            del files[path]
    used = imported_modules(needed, files) if faults else set()
    for path, reason in faults.items():
        if not (needed and files) or module_of(path) in used:
            raise reason
    unused = [
        f"ignored a file that the graded parts do not import: {one_line(str(error))}" for error in faults.values()
    ]
    notes = [*unused[:_MOST_NOTES], *_notes(left_out, root)]
    return files, _shortened([*left_out, *(root + path for path in faults)]), notes


def _helpers(
    source: SubmissionSource, written: Mapping[str, Member], root: str, sources: Iterable[bytes]
) -> dict[str, str]:
    """Finds the student's helpers: modules and packages that lie next to the graded packages.

    Only helpers that `sources` import are included. Returns a dict that maps each file's path below `root` to its path
    in `source`.
    """
    imports = (node for text in sources if len(text) <= MOST_FILE for node in outline_of(text).imports)
    names = {node.module.partition(".")[0] for node in imports if not node.level} - {*PACKAGES}
    names = {name for name in names if may_be_a_helper(name)}
    members = dict(written)
    if isinstance(source, FolderSource):
        members |= {file.path: file for name in sorted(names) for file in checked(source.helper_package(root + name))}
    below = {path.removeprefix(root): member for path, member in members.items() if path.startswith(root)}
    return {
        path: member.path
        for path, member in below.items()
        if member.kind is FileType.FILE and is_name(path) and path.partition("/")[0].removesuffix(".py") in names
    }


def checked(members: Iterable[Member]) -> Iterator[Member]:
    """Yields `members`. Raises `Refused` if a path is unsafe, for example absolute, too long, or with `..` in it."""
    for member in members:
        path = member.path
        shown = ascii(path[:100])
        if len(path) > _MOST_PATH or path.count("/") > _MOST_FOLDERS:
            raise Refused(f"the path {shown} is too long")
        if path.startswith(("/", "\\")) or re.match("[A-Za-z]:", path):
            raise Refused(f"the path {shown} is absolute")
        parts = path.split("/")
        if ".." in parts or ".." in path.split("\\"):
            raise Refused(f"the path {shown} leads out of the submission")
        if any(len(part) > 255 for part in parts):
            raise Refused(f"the path {shown} has a name of more than 255 characters")
        if "\\" in path and any(package in path.split("\\") for package in PACKAGES):
            raise Refused(f"the path {shown} uses \\ instead of /; create the archive with another program")
        if plain_path(path):
            yield member


def plain_path(path: str) -> str:
    """Returns `path` without ./, // and a trailing /."""
    return "/".join(part for part in path.split("/") if part not in ("", "."))


def is_passed_over(parts: Sequence[str]) -> bool:
    return any(part.startswith(".") or part in _NOT_LOOKED_INTO for part in parts)


def _alike(text: str) -> str:
    """Normalises a name, so that two names are equal if Python or some file system treats them as the same."""
    return unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold())


def _root_of(members: Sequence[Member]) -> str:
    """Returns the folder that contains the graded packages, with a trailing /, or "" if they are at the top.

    Raises:
        Refused: there is no such folder, or there are several.
    """
    found: dict[str, set[str]] = {}
    projects = _projects(members)
    for member in members:
        parts = member.path.split("/")
        if is_passed_over(parts):
            continue
        is_code = parts[-1].endswith(".py") if member.kind is FileType.FILE else member.kind is not FileType.FOLDER
        for place, part in enumerate(parts[:-1] if member.kind is FileType.FILE else parts):
            if "/".join(parts[: place + 1]) in projects:
                continue
            if _alike(part) in PACKAGES and part not in PACKAGES and place < 2 and is_code:
                raise Refused(f"the folder {part!a} must be called {_alike(part)}")
            if part in PACKAGES and is_code:
                if place < 2:
                    found.setdefault("".join(f"{folder}/" for folder in parts[:place]), set()).add(part)
                break
    if not found:
        raise NothingToGrade(
            f"there are no Python files in {folder_list(PACKAGES)}, either at the submission's top level or one "
            "folder down"
        )
    if "" in found:
        elsewhere = [root for root in found if root and found[root] - found[""]]
        if elsewhere:
            raise Refused(
                f"{_list(found[''])} is at the submission's top level, but {_list(found[elsewhere[0]])} is in "
                f"{elsewhere[0]}: put both at the top level"
            )
        return ""
    if len(found) > 1:
        where = " and ".join(sorted(found)[:3])
        packages = set().union(*found.values())
        raise Refused(f"{folder_list(packages)} is in several folders, {where}: submit only one")
    return next(iter(found))


def _projects(members: Sequence[Member]) -> set[str]:
    """Returns the folders that contain a graded package but are not packages themselves.

    Such a folder may be named like a package: the clone of a repository called Raft contains Raft/raft/.
    """
    code = {member.path for member in members if member.kind is FileType.FILE and member.path.endswith(".py")}
    inside = re.compile(rf"((?:[^/]+/)?[^/]+)/(?:{'|'.join(PACKAGES)})/")
    found = {match[1] for match in map(inside.match, code) if match}
    return {folder for folder in found if f"{folder}/__init__.py" not in code}


def _list(packages: Iterable[str]) -> str:
    return listed(f"{package}/" for package in sorted(packages))


def _is_wanted(member: Member) -> bool:
    """Whether `member` is a graded file. Its path must be relative to the submission's root.

    Raises:
        Refused: it is in a graded package, but is not allowed there.
    """
    path, parts = member.path, member.path.split("/")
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
            other = known.setdefault(_alike(name), name)
            if other != name:
                raise Refused(f"{other} and {name} are the same name on some systems; rename one")


def _check_source(path: str, content: bytes) -> None:
    if len(content) > MOST_FILE:
        raise Refused(f"{path} has more than {MOST_FILE >> 10} KiB, the limit for one file")
    try:
        content.decode("utf-8")
    except UnicodeDecodeError as error:
        raise Refused(f"{path} is not UTF-8 (byte {error.start}); save it as UTF-8") from None
    if b"\0" in content:
        raise Refused(f"{path} contains a NUL byte, so it is not Python source")
    for line in re.split(rb"\r\n|\r|\n", content.removeprefix(b"\xef\xbb\xbf"), maxsplit=2)[:2]:
        cookie = _COOKIE.match(line)
        if cookie and cookie[1].decode("ascii", "replace").lower() not in _UTF_8:
            raise Refused(f"{path} declares the encoding {cookie[1][:40]!a}; save it as UTF-8 and remove that line")
        if cookie or not _NO_CODE.fullmatch(line):  # then Python ignores the second line
            break


def _shortened(paths: list[str]) -> list[str]:
    shown = [one_line(path) for path in sorted(paths)[:MOST_LEFT_OUT]]
    more = len(paths) - len(shown)
    return [*shown, f"… and {more} more"] if more else shown


def _notes(left_out: Sequence[str], root: str) -> list[str]:
    notes = []
    archives = [path for path in left_out if path.lower().endswith((*ARCHIVES, *OTHER_ARCHIVES))]
    if archives:
        notes.append(f"{one_line(archives[0])} is an archive and was not opened")
    strange = [
        path for path in left_out
        if path.startswith(tuple(f"{root}{package}/" for package in PACKAGES)) and path.lower().endswith(".py")
        and not is_passed_over(path.split("/"))
    ]  # fmt: skip
    if strange:
        notes.append(f"{one_line(strange[0])} was ignored: Python cannot import a file of that name")
    return notes
