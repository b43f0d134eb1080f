"""Writes a release or an update into a lab. If that is interrupted at any instant, it can be run again.

1. write the release's files to .raftlab/update     a full disk does no harm
2. copy what the student edited to kept-edits/
3. remove, and move the files into their places     a second copy of the tests is kept for `tester restore`
4. write release.json                               until then the lab counts as not updated
"""

from __future__ import annotations

import contextlib
import shutil
from collections.abc import Collection
from dataclasses import replace
from pathlib import Path

from labrpc.errors import UsageError
from labrpc.storage.files import replacing
from raftlab.labs import MARKER
from tester.course.update.changes import BESIDE, Release, TreeChanges
from tester.course.update.marker import Marker, marker_in
from tester.course.update.released_copies import COPIES, packed_copies
from tester.course.update.student_tree import StudentTree

KEPT = "kept-edits"
"""The folder in which an update backs up the files that the student has edited, before it replaces them."""

STAGE = ".raftlab/update"


def kept_folder(release: Release) -> str:
    """Returns the folder in which an update to `release` backs up edited files. Each release has its own folder."""
    return f"{KEPT}/{release.marker.digest[:8]}"


def write_lab(folder: Path, release: Release, earlier: Collection[str] = ()) -> None:
    """Writes all of `release` into `folder`, in place of the `earlier` files. Raises `UsageError` as `apply` does."""
    removed = [file for file in earlier if file not in release.files and file != MARKER]
    apply(StudentTree(folder, {}, {}), release, TreeChanges(dict(release.files), removed=removed))


def apply(tree: StudentTree, release: Release, changes: TreeChanges) -> None:
    """Applies `changes` to the tree. Raises `UsageError` if the tree cannot be written."""
    stage, marker = tree.folder / STAGE, new_marker(tree, release, changes)
    written = changes.written | {f"{file}{BESIDE}": content for file, content in changes.beside.items()}
    # Only what the marker lists is copied, so that a withdrawn test leaves no copy.
    written[COPIES] = packed_copies({file: release.files.get(file, tree.files.get(file, b"")) for file in marker.files})
    check_links(tree.folder, [*written, *changes.removed])
    try:
        shutil.rmtree(stage, ignore_errors=True)  # left by an update that was killed
        for file, content in {**written, MARKER: marker.text()}.items():
            _write(stage / file, content)
        for file in changes.kept_aside:
            keep(tree.folder / kept_folder(release) / file, tree.files[file])
        # Bytecode would outlast a withdrawn test, or a solution that somebody has tried in this folder.
        for parent in {(tree.folder / file).parent for file in (*marker.files, *changes.removed)}:
            shutil.rmtree(parent / "__pycache__", ignore_errors=True)
        for file in changes.removed:
            _remove(tree.folder, file)
        for file in (*written, MARKER):
            (tree.folder / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.move(stage / file, tree.folder / file)
    except OSError as error:
        raise UsageError(
            f"{tree.folder} cannot be written: {error}; nothing of yours is lost, and the command can be run again"
        ) from None
    finally:
        shutil.rmtree(stage, ignore_errors=True)
        with contextlib.suppress(OSError):  # .raftlab may hold other files, or not exist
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
    new, old = release.marker, marker_in(tree.folder)
    files, contents = dict(new.files), dict(new.contents)
    for file, digest in tree.base.items():
        is_left = file in tree.files and file not in changes.written and file not in changes.removed
        if is_left and file not in files:
            files[file] = digest
            if old is not None and file in old.contents:
                contents[file] = old.contents[file]
    return replace(new, files=files, contents=contents)


def keep(place: Path, content: bytes) -> None:
    """Backs up `content` at `place`, or under a longer name if another backup is there."""
    while place.exists() and place.read_bytes() != content:
        place = place.with_name(f"{place.name}~")
    place.parent.mkdir(parents=True, exist_ok=True)
    with replacing(place) as draft:  # a full disk must not leave an empty backup under this name
        draft.write_bytes(content)


def _write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)


def _remove(folder: Path, file: str) -> None:
    """Removes a file, and each of its parent folders that is then empty except for __pycache__."""
    (folder / file).unlink(missing_ok=True)
    for parent in (folder / file).parents:
        if parent == folder or not parent.is_dir() or any(path.name != "__pycache__" for path in parent.iterdir()):
            return
        shutil.rmtree(parent)
