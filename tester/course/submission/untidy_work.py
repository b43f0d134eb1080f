"""Finds what may be the work in a hand-in that has no graded package at its top or one folder down.

    Desktop/lab/raft/raft.py    a deeper folder     -->  raft/raft.py
    raft (1).py                 loose files         -->  raft/raft.py
    lab.tar.gz                  an inner archive    -->  its contents

Only one inner archive is opened, and the limits on size and entries apply to both archives together. A single loose
file with an unknown name is identified by comparing its classes and functions with the starter code.

Every candidate is returned. `tester.course.submission.one_of_several` decides whether one of them is graded.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from raftlab.handed_in import ARCHIVES
from tester.base.text import listed, some
from tester.course.submission.folders_and_archives import (
    MOST_FILE,
    FileType,
    FolderSource,
    Member,
    Refused,
    SubmissionSource,
    inner_source,
)
from tester.course.submission.graded_files import OTHER_ARCHIVES
from tester.course.submission.member_paths import checked, is_passed_over, plain_path
from tester.course.submission.skeleton import skeleton
from tester.course.submission.submission_names import folder_list
from tester.parts import PACKAGES, packages_of

BUNDLE = ".bundle"
_HOW_TO_PACK = "submit a zip with the whole package, such as raft/"

_INSTALLED = ("site-packages", "dist-packages", "node_modules")
_NO_WORK = (*_INSTALLED, "build", "handouts", "kept-edits", "labrpc", "tester", "tests")
"""The names of folders that may contain a `raft/` or a `server.py` which is not the student's solution."""
_UNREADABLE = (".rar", ".7z", BUNDLE)
_MOST_CANDIDATES = 8
_COPY_MARK = re.compile(r"(?: ?\(\d+\)|[ -]\d+|(?: -)? copy|\.py)+$")
"""Matches what browsers, Canvas, Finder and Explorer add to the stem of a file's name."""
_DEFINITION = re.compile(rb"^(?:class|def) ([A-Za-z]\w*)", re.MULTILINE)


class Moved:
    """A `SubmissionSource` with some members of `source`. `moved` maps each new path to the member."""

    def __init__(self, source: SubmissionSource, moved: Sequence[tuple[str, Member]]) -> None:
        self._source, self._moved = source, moved

    def members(self) -> Iterator[Member]:
        return (Member(path, member.kind) for path, member in self._moved)

    def read(self, paths: Collection[str], most: int = MOST_FILE) -> dict[str, bytes]:
        places = {path: member.path for path, member in self._moved if path in paths}
        contents = self._source.read({*places.values()}, most)
        return {path: contents[place] for path, place in places.items()}


@dataclass(frozen=True)
class Candidate:
    """One way to read a hand-in.

    Attributes:
        place: the path of the folder, file or archive in the hand-in.
        source: its files under the paths at which they are graded, or the reason why it cannot be read.
        note: the remark for the student if it is graded.
    """

    place: str
    source: SubmissionSource | Refused
    note: str = ""
    is_archive: bool = False


def candidates_in(
    source: SubmissionSource, parts: Collection[str], *, opens_archive: bool
) -> tuple[list[Candidate], list[str]]:
    """Returns the candidates in `source`, and the paths of all files that were considered.

    Args:
        parts: the parts that are graded. Loose files must fit one of their packages; if empty, any package.
        opens_archive: whether an inner archive is a candidate.

    Raises:
        Refused: the source cannot be listed, or has too many candidates or several inner archives.
    """
    listing = source.all_members(_INSTALLED) if isinstance(source, FolderSource) else source.members()
    members = [(plain_path(member.path), member) for member in checked(listing)]
    files = _own_files(members)
    roots = sorted({root for path in files if (root := _root_of(path)) is not None})
    _check_count(roots, _MOST_CANDIDATES)
    found = [
        Candidate(root, Moved(source, _below(root, members)), f"graded from {root}; next time, submit only that folder")
        for root in roots
    ]
    # As at the top of a tidy hand-in, archives and other files beside the packages are no second reading.
    rest = {path: member for path, member in files.items() if not path.startswith(tuple(roots))}
    found += _loose(source, rest, {package for part in parts for package in packages_of(part)} or PACKAGES)
    found += [Candidate(path, Refused(why_unreadable(path))) for path in rest if path.lower().endswith(_UNREADABLE)]
    archives = [path for path in rest if opens_archive and path.lower().endswith(ARCHIVES)]
    _check_count(archives, 1)
    _check_count([candidate.place for candidate in found], _MOST_CANDIDATES)
    for path in archives:
        try:
            inner: SubmissionSource | Refused = inner_source(source, rest[path].path, len(members))
        except Refused as error:
            inner = error
        found.append(Candidate(path, inner, f"graded from the inner archive {path}; next time, submit only that", True))
    return found, [*files]


def why_nothing(files: Sequence[str]) -> str:
    """Returns the reason to refuse a hand-in that has `files`, but no candidate."""
    reason = f"there are no Python files in {folder_list(PACKAGES)}"
    if archives := [path for path in files if path.lower().endswith((*ARCHIVES, *OTHER_ARCHIVES))]:
        return f"{reason}; archives inside it, such as {archives[0]!a}, are not opened"
    if code := [path for path in files if path.endswith(".py")]:
        return f"{reason}; move {code[0]} into the package folder that it belongs to"
    return f"{reason}; it has {some(files, 3)}" if files else reason


def why_unreadable(name: str) -> str:
    """Returns the reason to refuse the file `name`, which is neither Python source nor a supported archive."""
    if name.lower().endswith(BUNDLE):
        return f"{name} is a git bundle; clone it (git clone {name}), and submit the clone"
    if name.lower().endswith(OTHER_ARCHIVES):
        return f"{name} is an archive that cannot be read; use one of the formats {', '.join(ARCHIVES)}"
    return f"{name} is not an archive; submit one with the whole package, such as raft/"


def _check_count(places: Sequence[str], most: int) -> None:
    if len(places) > most:
        raise Refused(f"each of {some(places)} could be the submission: submit only one")


def _own_files(members: Sequence[tuple[str, Member]]) -> dict[str, Member]:
    """Returns the files by path, without those of tools, virtual environments and the lab's harness."""
    environments = tuple(path.removesuffix("pyvenv.cfg") for path, _ in members if path.endswith("/pyvenv.cfg"))
    # An environment's scripts are in bin/ or Scripts/. Its top may be the lab itself: `python -m venv .`.
    scripts = tuple(f"{folder}{name}/" for folder in environments for name in ("bin", "Scripts", "share"))
    return {
        path: member
        for path, member in sorted(members, key=lambda pair: pair[0])
        if member.kind is FileType.FILE
        and not (is_passed_over(path.split("/")) or path.startswith(scripts))
        and {*path.split("/")[:-1]}.isdisjoint(_NO_WORK)
    }


def _root_of(path: str) -> str | None:
    """Returns the folder above the package, with a trailing /, if `path` is a module directly in a graded package."""
    *above, package, name = ("", *path.split("/"))
    if not name.endswith(".py") or package.casefold() not in PACKAGES:
        return None
    while above[-1].casefold() in PACKAGES:  # raft/raft/ is a clone or a subpackage; `files_of` tells them apart
        above.pop()
    return "".join(f"{folder}/" for folder in above[1:])


def _below(folder: str, members: Iterable[tuple[str, Member]]) -> list[tuple[str, Member]]:
    return [(path.removeprefix(folder), member) for path, member in members if path.startswith(folder)]


# ------------------------------------------------------------------ loose files


def _loose(source: SubmissionSource, files: Mapping[str, Member], packages: Collection[str]) -> Iterator[Candidate]:
    """Yields a candidate for each folder whose Python files are modules of one of `packages`."""
    given = {path: text for path, text in skeleton().items() if path.partition("/")[0] in packages}
    code = {path: member for path, member in files.items() if path.lower().endswith(".py")}
    folders: dict[str, dict[str, list[str]]] = {}
    for path in code:
        name = path.rpartition("/")[2]
        fits = [module for module in given if module.partition("/")[2] == _plain_name(name)]
        if not fits and len(code) == 1:
            fits = _by_definitions(name, source.read([code[path].path])[code[path].path], given)
        if fits and (len(code) == 1 or name != "__init__.py"):
            folders.setdefault(path.removesuffix(name), {})[name] = fits
    for folder, modules in folders.items():
        place = folder + next(iter(modules)) if len(modules) == 1 or not folder else folder
        try:
            package, new = _placed(modules)
        except Refused as error:
            yield Candidate(place, error)
            continue
        moved = [(new.get(path, f"{package}/{path}"), member) for path, member in _below(folder, code.items())]
        old, graded = some([folder + name for name in new]), some([*new.values()])
        yield Candidate(place, Moved(source, moved), f"graded {old} as {graded}; next time, {_HOW_TO_PACK}")


def _plain_name(name: str) -> str:
    return f"{_COPY_MARK.sub('', name.casefold())}.py"


def _by_definitions(name: str, content: bytes, given: Mapping[str, bytes]) -> list[str]:
    """Returns the skeleton's modules that have a class or function in common with the file `name`.

    If the file's name contains the names of some of them, as in `ann_1_2_raft.py`, only those are returned.
    """
    defined = {*_DEFINITION.findall(content)}
    fits = [module for module, text in given.items() if not defined.isdisjoint(_DEFINITION.findall(text))]
    return [module for module in fits if module.partition("/")[2].removesuffix(".py") in name.casefold()] or fits


def _placed(modules: Mapping[str, Sequence[str]]) -> tuple[str, dict[str, str]]:
    """Returns the package that can hold all files, and each file's path in it.

    Args:
        modules: maps a file's name to the skeleton's modules that it may be.

    Raises:
        Refused: the files can be placed in several ways, or in none.
    """
    common = set.intersection(*({module.partition("/")[0] for module in fits} for fits in modules.values()))
    if not common:
        raise Refused(
            f"{listed(modules)} belong to different packages: put each into its package folder, as in the lab"
        )
    new: dict[str, str] = {}
    for name, fits in modules.items():
        module, *others = (module for module in fits if module.partition("/")[0] in common)
        if others:
            raise Refused(f"{name} could be {' or '.join([module, *others])}; {_HOW_TO_PACK}")
        if twins := [twin for twin in new if new[twin] == module]:
            raise Refused(f"{twins[0]} and {name} could each be {module}: submit only one")
        new[name] = module
    return common.pop(), new
