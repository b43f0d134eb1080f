"""Hashes handed-in files that cannot be graded, so that a later download shows whether the student replaced them."""

from __future__ import annotations

import hashlib
from collections.abc import Iterator
from pathlib import Path

from labrpc.base.folder_walk import walk
from tester.course.submission.folders_and_archives import MOST_ARCHIVE, Refused
from tester.course.submission.member_paths import is_passed_over
from tester.course.submission.submission_names import readable
from tester.instructor.roster.downloads.class_archives import ClassArchive


def upload_hash(place: Path, entry: str = "") -> str:
    """Returns a hash of the file or folder that a student handed in.

    Only paths and contents are hashed, so the result is the same whether a download is zipped or unpacked.

    Args:
        place: the student's file or folder, or the folder or archive of a whole class.
        entry: if `place` holds a class, the name of the student's file or folder in it.

    Raises:
        Refused: the files cannot be read.
    """
    try:
        files = sorted((readable(path), hashlib.sha256(content).hexdigest()) for path, content in _files(place, entry))
    except OSError as error:
        raise Refused(f"{place} cannot be read: {error.strerror}") from None
    return hashlib.sha256(repr([file for file in files if not is_passed_over(file[0].split("/"))]).encode()).hexdigest()


def _files(place: Path, entry: str) -> Iterator[tuple[str, bytes]]:
    """Yields (path within the upload, content) for each file. The arguments are those of `upload_hash`."""
    if not entry:
        yield from _files_on_disk(place)
    elif place.is_file():
        archive = ClassArchive(place, only_downloads=False)
        for name in archive.names:
            if readable(name) == entry:
                yield from archive.contents_of(name).items()
    else:
        matching = (path for path in place.iterdir() if readable(path.name) == entry)
        yield from _files_on_disk(next(matching, place / entry))


def _files_on_disk(top: Path) -> Iterator[tuple[str, bytes]]:
    """Yields (path below `top`, content) for the file `top`, or for each file in that folder. Follows no links."""
    if top.is_symlink():
        return
    paths = [top]
    for folder, folders, names in walk(top):
        folders[:] = [name for name in folders if not is_passed_over([name])]
        paths += (folder / name for name in names)
    for path in paths:
        if path.is_file() and not path.is_symlink():
            with path.open("rb") as file:
                yield "/".join(path.relative_to(top).parts), file.read(MOST_ARCHIVE + 1)
