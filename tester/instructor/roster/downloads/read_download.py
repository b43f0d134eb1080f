"""Finds and reads the submissions of a class: folders, archives, git repositories, or a folder or archive of many.

    PATH or PATH@REV --find--> submissions --read, each in its own process--> one Submission or Refusal for each student

A course system's download can be read as it is; `download_names` recognises its file names.
A submission that cannot be graded is refused with a reason, and does not stop the others.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import IO, Any

from labrpc.errors import UsageError
from tester.base.text import some
from tester.course.commands import on_os_error
from tester.course.grading.grades_database import FILE as GRADES
from tester.course.submission.folders_and_archives import (
    Refused,
    SubmissionSource,
    archive_source,
    is_archive,
    plain_name,
)
from tester.course.submission.git_repositories import GitSource, git_folder
from tester.course.submission.graded_files import OTHER_ARCHIVES, one_line
from tester.course.submission.limited_process import Overrun, apart
from tester.course.submission.member_paths import is_passed_over
from tester.course.submission.read_submission import (
    differing_files,
    in_child,
    read_files,
    read_work,
    result_of,
    take_archives,
    take_file,
    take_folder,
    take_loose,
)
from tester.course.submission.skeleton import skeleton
from tester.course.submission.submission import Refusal, Submission
from tester.course.submission.submission_names import folder_list, readable
from tester.course.submission.untidy_work import BUNDLE
from tester.instructor.platforms.gradescope import METADATA, submitters_in
from tester.instructor.platforms.owner import Owner
from tester.instructor.roster.downloads.class_archives import ClassArchive
from tester.instructor.roster.downloads.download_names import is_download, owners_in
from tester.instructor.roster.downloads.one_for_each_student import HandIn, one_for_each_student
from tester.instructor.roster.downloads.saved_time import saved
from tester.instructor.roster.downloads.upload_hash import upload_hash
from tester.parts import PACKAGES, packages_of

Deadlines = Callable[[str], float | None]
"""A function from a repository's folder name to its deadline in seconds since 1970, or to None for no deadline."""

_FEW = 5
"""A class's archive with fewer submissions than this gets a warning: it may hold versions of one student's work."""
_METADATA_CPU_S = 600
"""The CPU time for reading Gradescope's metadata file, which grows with every upload of the class."""

_LOOSE = (*OTHER_ARCHIVES, ".py", BUNDLE)
"""The extensions of files that were probably handed in as work, though they are no supported archives."""
_DOCUMENTS = (".docx", ".xlsx", ".pptx", ".odt", ".ods", ".odp")
"""The extensions of office documents. Such a document is technically a zip file, but is never a submission."""


def take_all(
    arguments: Sequence[str],
    *,
    parts: Collection[str] = (),
    until: Deadlines = lambda name: None,
) -> list[HandIn]:
    """Reads all submissions at the paths in `arguments`, and returns them sorted by name.

    Args:
        arguments: the paths from the command line. Each is one submission, or a folder or archive of many. For git
            repositories, `path@rev` selects a revision.
        parts: the parts that are being graded. A faulty file that these parts do not import causes no refusal.
        until: returns the deadline of a git repository. Commits after the deadline are ignored.

    Raises:
        UsageError: a path does not exist or contains no submission, or git is needed but not installed.
    """
    skeleton()  # fills the cache, so that the child processes do not each build the skeleton
    read = [hand_in for argument in arguments for hand_in in _take_argument(argument, parts, until)]
    return sorted(one_for_each_student(read), key=lambda hand_in: hand_in.result.name)


def passed_over(arguments: Sequence[str]) -> list[str]:
    """Returns the entries in a class's folder or archive that `take_all` ignores because they are not submissions."""
    found = []
    for folder in [_class_in(Path(argument)) for argument in arguments if _is_class_folder(Path(argument))]:
        entries = _entries(folder)
        owned = owners_in([entry.name for entry in entries], folder.resolve().name)
        found += [entry for entry in entries if not _may_be_submitted(entry) and entry.name not in (*owned, METADATA)]
    archives = [path for path in map(Path, arguments) if path.is_file() and is_archive(path)]
    return [*map(str, found), *(f"{path}: {name}" for path in archives for name in _passed_over_in(path))]


def doubtful(hand_ins: Sequence[HandIn]) -> list[str]:
    """Returns warnings about folders and archives that were treated as a class, but may be one student's work."""
    among: dict[str, list[str]] = {}
    for submission in hand_ins:
        if not submission.owners and Path(submission.among).name != "submissions":
            among.setdefault(submission.among, []).append(submission.original)
    hint = "if that path is really one student's work, pass its parent folder to `tester grade`"
    return [
        f"{place} is treated as a whole class, with these submissions: {', '.join(names)}; {hint}"
        for place, names in among.items()
        if place and (len(names) == 1 if Path(place).is_dir() else len(names) < _FEW)
    ]


# ------------------------------------------------------------------ finding submissions


def _take_argument(argument: str, parts: Collection[str], until: Deadlines) -> Iterator[HandIn]:
    """Yields the submissions that one argument of the command line names."""
    path, rev = _path_and_revision(argument)
    place = path.resolve()
    owners = {name: (owner,) for name, owner in owners_in([place.name], place.parent.name).items()}
    if _is_class_at(path, rev):
        among = str(path) if rev else argument
        hand_ins = [replace(one, among=among) for one in _take_entries(path, parts, rev, until)]
    elif rev or (path.is_dir() and _is_repository(path)):
        hand_ins = [_take_repository(path, parts, rev, until(readable(place.name)))]
    elif path.is_file():
        hand_ins = list(_take_file(path, parts, is_one=bool(owners), is_alone=True))
    else:
        hand_ins = [HandIn(take_folder(path, parts=parts))]
    time_of = cache(saved)
    for submission in hand_ins:
        hand_in = _with_upload_hash(_with_owners(submission, place.name, owners), path)
        if hand_in.committed_at is not None:
            cut_off = None if rev else until(hand_in.handed_in)
            hand_in = replace(hand_in, cut_off=cut_off or 0.0, is_pinned=bool(rev or cut_off))
        own_place = _place_of(hand_in, path)
        yield replace(hand_in, saved=time_of(own_place), place=str(own_place.resolve()))


def _place_of(hand_in: HandIn, argument: Path) -> Path:
    """Returns the submission's own file or folder, or else the archive that contains it."""
    if not hand_in.among:
        return argument
    among = Path(hand_in.among)
    entry = among / hand_in.handed_in
    return entry if os.path.lexists(entry) else among


def _path_and_revision(argument: str) -> tuple[Path, str]:
    """Splits `path@rev`. The revision is "" if `argument` exists as it is, since a file's name may contain an @."""
    if Path(argument).exists():
        return Path(argument), ""
    if "@" not in argument:
        raise UsageError(
            f"{argument} does not exist; name a folder, an archive or a git repository (PATH@REV selects a commit)"
        )
    folder, _, rev = argument.rpartition("@")
    if not Path(folder).is_dir():
        raise UsageError(f"{argument} does not exist, and {folder} is not a git repository")
    return Path(folder), rev


def _is_class_at(path: Path, rev: str) -> bool:
    """Returns whether `path` holds a class. With a revision, at least one of its entries must be a repository."""
    if not _is_class_folder(path):
        return False
    return not rev or any(map(_is_repository, _entries(_class_in(path))))


def _with_upload_hash(hand_in: HandIn, argument: Path) -> HandIn:
    """If `hand_in` is refused or untidy, returns it with a hash of its files. Otherwise returns it unchanged.

    `argument` is the path from the command line: either the submission itself, or the class that contains it.
    """
    if isinstance(hand_in.result, Submission) and not hand_in.result.found_in:
        return hand_in
    place, entry = (Path(hand_in.among), hand_in.handed_in) if hand_in.among else (argument, "")
    try:
        content = apart(lambda: upload_hash(_class_in(place) if entry and place.is_dir() else place, entry))
    except Refused:
        return hand_in
    return replace(hand_in, result=replace(hand_in.result, content=content))


def _is_class_folder(path: Path) -> bool:
    if not path.is_dir() or _is_repository(path) or any((path / package).is_dir() for package in PACKAGES):
        return False
    place = path.resolve()
    return not owners_in([place.name], place.parent.name)


def _class_in(folder: Path) -> Path:
    """Returns the folder whose entries are the students' submissions.

    That is `folder` itself, unless `folder` is just a wrapper around a course system's download.
    """
    entries = [entry for entry in _entries(folder) if _may_be_submitted(entry)]
    if len(entries) != 1 or entries[0].is_symlink() or not entries[0].is_dir() or not _is_class_folder(entries[0]):
        return folder
    inner = entries[0]
    return _class_in(inner) if is_download([entry.name for entry in _entries(inner)], inner.name) else folder


def _take_entries(path: Path, parts: Collection[str], rev: str, until: Deadlines) -> Iterator[HandIn]:
    folder = _class_in(path)
    owners = _owners([entry.name for entry in _entries(folder)], folder.resolve().name, folder)
    entries = [entry for entry in _entries(folder) if _may_be_submitted(entry) or entry.name in owners]
    if not entries:
        raise UsageError(
            f"{folder} contains no submission; expected a folder, an archive or a repository for each student, or one "
            f"student's {folder_list(PACKAGES)}"
        )
    for entry in entries:
        for submission in _take_entry(entry, parts, rev, until, has_owner=entry.name in owners):
            yield _with_owners(submission, entry.name, owners)


def _take_entry(entry: Path, parts: Collection[str], rev: str, until: Deadlines, *, has_owner: bool) -> list[HandIn]:
    """Reads one entry of a class's folder. `has_owner` says whether a course system has named the entry's author."""
    if entry.is_symlink():
        return [_refusal(entry.name, "it is a symbolic link")]
    if entry.is_dir() and _is_repository(entry):
        return [_take_repository(entry, parts, rev, until(readable(entry.name)))]
    if rev:
        return [_refusal(entry.name, f"it is not a git repository, so it has no commit {rev}")]
    if entry.is_dir():
        return [HandIn(take_folder(entry, parts=parts))]
    return list(_take_file(entry, parts, is_one=has_owner, is_alone=False))


def _owners(names: Collection[str], folder: str, download: Path) -> dict[str, tuple[Owner, ...]]:
    """Maps each submission in a download to its owners.

    Args:
        names: the names of the download's entries.
        folder: the name of the download's folder.
        download: the download's folder or archive. It is opened only to read Gradescope's metadata file.
    """
    found: dict[str, tuple[Owner, ...]] = {name: (owner,) for name, owner in owners_in(names, folder).items()}
    if METADATA in names:
        submitters = _submitters(download)
        for name, students in submitters.items():
            if name in names:
                found[name] = tuple(
                    Owner(who, "Gradescope", email or sid, also=(email, sid)) for who, email, sid in students
                )
    return found


def _submitters(download: Path) -> dict[str, list[tuple[str, str, str]]]:
    """Reads Gradescope's metadata file in a child process. Raises `UsageError` if that fails."""

    def read() -> dict[str, list[tuple[str, str, str]]]:
        try:
            with _open_metadata(download) as file:
                return submitters_in(file)
        except OSError as error:
            raise UsageError(f"{download / METADATA} cannot be read: {error.strerror or error}") from None
        except ImportError:
            raise UsageError(f"{METADATA} cannot be read without PyYAML: pip install pyyaml") from None
        except (Refused, ValueError) as error:
            raise UsageError(one_line(str(error))) from None

    try:
        return dict(apart(read, cpu_s=_METADATA_CPU_S, wall_s=2 * _METADATA_CPU_S))
    except Overrun as error:
        raise UsageError(f"{METADATA} cannot be read: {error}") from None


def _open_metadata(download: Path) -> AbstractContextManager[IO[bytes]]:
    if download.is_dir():
        return (download / METADATA).open("rb")
    archive = archive_source(download, is_class=True)
    paths = [member.path for member in archive.members() if member.path.rpartition("/")[2] == METADATA]
    return archive.stream(min(paths, key=lambda path: path.count("/")))  # students may have a file of that name, too


def _entries(folder: Path) -> list[Path]:
    with on_os_error(f"{folder} cannot be read"):
        return sorted(folder.iterdir())


def _may_be_submitted(entry: Path) -> bool:
    """Whether an entry in a class's folder may be a submission, rather than a list of names or earlier grades."""
    if is_passed_over([entry.name]) or os.path.exists(entry / GRADES):
        return False
    if entry.name.lower().endswith(_DOCUMENTS) and entry.is_file():
        return False
    return entry.is_symlink() or entry.is_dir() or is_archive(entry) or _is_loose(entry.name)


def _with_owners(hand_in: HandIn, name: str, owners: Mapping[str, tuple[Owner, ...]]) -> HandIn:
    """Returns `hand_in` with `handed_in` set to `name`, and with the owners that `owners` has for that name.

    A submission that was found in a class's folder or archive has both already, and is returned unchanged.
    """
    if hand_in.among:
        return hand_in
    return replace(hand_in, handed_in=readable(name), owners=owners.get(name, ()))


# ------------------------------------------------------------------ files


def _take_file(path: Path, parts: Collection[str], *, is_one: bool, is_alone: bool) -> Iterator[HandIn]:
    """Reads a file that was handed in. Yields one result, or one per student if the file is a class's archive.

    Args:
        is_one: whether the file is known to hold a single student's work.
        is_alone: whether the user named the file on the command line. If not, the file counts as a class only if it is
            a course system's download.
    """
    if is_one or (_is_loose(path.name) and not is_archive(path)):
        yield HandIn(take_file(path, parts))
    else:
        yield from _take_archive(path, parts, only_downloads=not is_alone)


def _take_archive(path: Path, parts: Collection[str], *, only_downloads: bool) -> Iterator[HandIn]:
    """Reads an archive of one submission or of many."""
    name = plain_name(path.name)

    def look() -> dict[str, Any]:
        archive = ClassArchive(path, only_downloads=only_downloads)
        if not archive.names:
            return {"is_one": True}
        students = [
            (
                readable(entry),
                read_files(partial(archive.source_of, entry), parts) if archive.is_folder(entry) else {"loose": True},
                [os.fsencode(path) for path in archive.archives(entry)],
            )
            for entry in archive.names
        ]
        return {"folder": readable(archive.folder or path.stem), "students": students}

    data = in_child(look)
    if "students" not in data:
        yield HandIn(take_file(path, parts)) if "is_one" in data else _hand_in_of(name, data)
        return
    students = data["students"]
    owners = _owners([entry for entry, _, _ in students], data["folder"], path)
    for entry, found, archives in students:
        if entry in owners or archives or "loose" not in found or _is_loose(entry):
            hand_in = _take_from_archive(path, entry, found, archives, parts, only_downloads=only_downloads)
            yield replace(_with_owners(hand_in, entry, owners), among=str(path))


def _is_loose(name: str) -> bool:
    return name.lower().endswith(_LOOSE)


def _passed_over_in(path: Path) -> list[str]:
    """Returns the files in a class's archive that belong to no student."""

    def look() -> list[str]:
        archive = ClassArchive(path, only_downloads=False)
        known = {METADATA, *owners_in(archive.names, archive.folder or path.stem)}
        loose = [name for name in archive.names if not archive.is_folder(name) and not archive.archives(name)]
        return [readable(name) for name in loose if name not in known and not _is_loose(name)]

    try:
        return list(apart(look))
    except Refused:
        return []


def _take_from_archive(
    path: Path, name: str, data: dict[str, Any], archives: list[bytes], parts: Collection[str], *, only_downloads: bool
) -> HandIn:
    """Returns the submission in the entry `name` of the class's archive at `path`.

    If the entry has no package at its top or one folder down, it is searched in processes of its own.

    Args:
        data: the result of `read_files` for the entry, or `{"loose": True}` if the entry is a file.
        archives: the paths of the nested archives.
    """

    def entry() -> SubmissionSource:
        archive = ClassArchive(path, only_downloads=only_downloads)
        return archive.uncached_source_of(next(entry for entry in archive.names if readable(entry) == name))

    whole = partial(archive_source, path, is_class=True)
    if "nothing" in data:
        return HandIn(take_archives(name, whole, archives, parts, entry))
    if archives and "loose" in data:
        return HandIn(take_archives(plain_name(name), whole, archives, parts, None))
    return HandIn(take_loose(name, entry, parts)) if "loose" in data else _hand_in_of(name, data)


# ------------------------------------------------------------------ folders and repositories


def _is_repository(path: Path) -> bool:
    try:
        return git_folder(path) is not None
    except Refused:
        return True  # it is refused when it is read


def _take_repository(path: Path, parts: Collection[str], rev: str, until: float | None) -> HandIn:
    def source() -> GitSource:
        folder = git_folder(path)
        if folder is None:
            raise UsageError(f"{path}@{rev} names a revision, but {path} is not a git repository")
        return GitSource(folder, rev or "HEAD", until)

    hand_in = _hand_in_of(path.resolve().name.removesuffix(".git"), read_work(source, parts))
    if rev in ("", "HEAD"):
        hand_in = _note_other_branches(hand_in, path, parts)
    if not rev and until is None and (path / ".git").is_dir():
        return _refuse_uncommitted(hand_in, take_folder(path, parts=parts))
    return hand_in


def _note_other_branches(hand_in: HandIn, path: Path, parts: Collection[str]) -> HandIn:
    """Adds a note to `hand_in` if the repository at `path` has work on branches that are not checked out."""
    packages = {package for part in parts for package in packages_of(part)} or PACKAGES
    found = in_child(lambda: {"branches": GitSource(git_folder(path) or path).branches_with_work(packages)})
    if not found.get("branches"):
        return hand_in
    note = one_line(
        f"only the checked-out branch is graded, but there is unmerged work on {some(found['branches'])}; to grade a "
        "branch, give `tester grade` the repository as PATH@BRANCH"
    )
    result = hand_in.result
    if isinstance(result, Refusal):
        return replace(hand_in, result=replace(result, reason=f"{result.reason}; {note}"))
    return replace(hand_in, result=replace(result, notes=(*result.notes, note)))


def _refuse_uncommitted(hand_in: HandIn, beside: Submission | Refusal) -> HandIn:
    """Returns a refusal if the working tree differs from the commit in `hand_in`, because either may be the work.

    `beside` is the result of reading the working tree.
    """
    result = hand_in.result
    if isinstance(result, Refusal) or not (paths := differing_files(_with_lf(result), _with_lf(beside))):
        return hand_in
    reason = one_line(
        f"{paths[0]} in the folder differs from the last commit; to grade the files, remove the folder .git; to grade "
        "the commit, give `tester grade` the repository as PATH@HEAD"
    )
    return replace(hand_in, result=Refusal(result.name, reason, result.original))


def _with_lf(work: Submission | Refusal) -> Submission | Refusal:
    """Returns `work` with Unix line ends, because git may convert the line ends when it checks out a file."""
    if isinstance(work, Refusal):
        return work
    return replace(work, files={path: source.replace(b"\r\n", b"\n") for path, source in work.files.items()})


# ------------------------------------------------------------------ reading one submission


def _hand_in_of(name: str, data: dict[str, Any]) -> HandIn:
    return HandIn(result_of(name, data), data.get("committed_at"))


def _refusal(name: str, reason: str) -> HandIn:
    return _hand_in_of(name, {"refused": reason})
