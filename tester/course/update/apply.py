"""Writes an update into a tree. If it is interrupted at any instant, the same update can be run again.

1. write the release's files to .raftlab/update     a full disk does no harm
2. copy what the student edited to kept-edits/
3. remove, and move the files into their places    a second copy of the tests is kept for `tester restore`
4. write release.json                               until then the tree counts as not updated
"""

from __future__ import annotations

import contextlib
import shutil
from dataclasses import replace
from pathlib import Path

from labrpc.errors import UsageError
from tester.course.update.changes import BESIDE, Release, TreeChanges
from tester.course.update.content_hash import decides_points
from tester.course.update.marker import MARKER, Marker, marker_in
from tester.course.update.released_copies import COPIES, packed_copies
from tester.course.update.student_tree import StudentTree

__all__ = ["KEPT", "apply", "check_links", "keep", "kept_folder", "new_marker", "remove"]

KEPT = "kept-edits"
"""The folder in which an update backs up the files that the student has edited, before it replaces them."""

_STAGE = Path(".raftlab", "update")


def kept_folder(release: Release) -> str:
    """Returns the folder in which an update to `release` backs up edited files. Each release has its own folder."""
    return f"{KEPT}/{release.marker(with_contents=False).digest[:8]}"


def apply(tree: StudentTree, release: Release, changes: TreeChanges) -> None:
    """Applies `changes` to the tree. Raises `UsageError` if the tree cannot be written."""
    stage = tree.folder / _STAGE
    written = changes.written | {f"{file}{BESIDE}": content for file, content in changes.beside.items()}
    check_links(tree.folder, [*written, *changes.removed])
    if any(map(decides_points, changes.written)):
        # The tree's files include the course's own tests, which a release without the course lacks.
        written = {COPIES: packed_copies({**tree.files, **release.files})} | written
    try:
        shutil.rmtree(stage, ignore_errors=True)  # left by an update that was killed
        for file, content in {**written, MARKER: new_marker(tree, release, changes).text()}.items():
            _write(stage / file, content)
        for file in changes.kept_aside:
            keep(tree.folder / kept_folder(release) / file, tree.files[file])
        for file in changes.removed:
            remove(tree.folder, file)
        # tester/ comes last, because a repeated update reads from it which parts the tree already had.
        for file in sorted(written, key=lambda file: file.startswith("tester/")):
            (tree.folder / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(stage / file, tree.folder / file)
        shutil.move(stage / MARKER, tree.folder / MARKER)
    except OSError as error:
        raise UsageError(
            f"{tree.folder} cannot be updated: {error}; nothing of yours is lost, and the update can be run again"
        ) from None
    finally:
        shutil.rmtree(stage, ignore_errors=True)
        with contextlib.suppress(OSError):  # .raftlab may hold saved runs, or not exist
            stage.parent.rmdir()


def check_links(folder: Path, files: list[str]) -> None:
    """Raises `UsageError` if a symbolic link would make the update write one of `files` outside the tree."""
    root = folder.resolve()
    for parent in sorted({(folder / file).parent for file in files}):
        if not parent.resolve().is_relative_to(root):
            raise UsageError(
                f"cannot write to {parent}, because a symbolic link leads out of the lab, to {parent.resolve()}; "
                "replace the link by a copy"
            )


def new_marker(tree: StudentTree, release: Release, changes: TreeChanges) -> Marker:
    """Returns the marker for the updated tree. A file's hash is that of the last version that the lab wrote."""
    new, old = release.marker(), marker_in(tree.folder)
    files, contents = dict(new.files), dict(new.contents)
    for file, digest in tree.base.items():
        is_skeleton = file.partition("/")[0] in release.student
        is_left = file in tree.files and file not in changes.written and file not in changes.removed
        if is_left and (file not in files or (is_skeleton and tree.files[file] != release.files[file])):
            files[file] = digest
            if old is not None and file in old.contents:
                contents[file] = old.contents[file]
    return replace(new, files=files, contents=contents)


def keep(place: Path, content: bytes) -> None:
    """Backs up `content` at `place`, or under a longer name if another backup is there."""
    while place.exists() and place.read_bytes() != content:
        place = place.with_name(f"{place.name}~")
    _write(place, content)


def _write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def remove(folder: Path, file: str) -> None:
    """Removes a file, and each of its parent folders that is then empty except for __pycache__."""
    (folder / file).unlink(missing_ok=True)
    for parent in (folder / file).parents:
        if parent == folder or not parent.is_dir() or any(path.name != "__pycache__" for path in parent.iterdir()):
            return
        shutil.rmtree(parent)
