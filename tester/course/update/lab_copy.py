"""Reads a copy of a lab, which is a folder or a zip file, and checks each file against the hash in its release.json.

A copy vouches only for the files that have their hash. What somebody has edited or added there is never returned.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import MARKER, MOST_MARKER_MIB
from tester.base.shell_words import relative
from tester.base.stored_files import bytes_of
from tester.base.text import some
from tester.course.commands import on_os_error
from tester.course.submission.folders_and_archives import FileType, Refused, ZipSource
from tester.course.submission.limited_process import Overrun, apart
from tester.course.update.marker import Marker, digest_of, read_marker
from tester.course.update.student_tree import check_is_lab, last_marker

_MOST_LAB_MIB = 256
_MOST_ZIP_CPU_S = 10
_MOST_ZIP_MEMORY = 1 << 30


@dataclass(frozen=True)
class LabCopy:
    """A folder or a zip file with a lab.

    Attributes:
        marker: its release.json. If a folder has lost that file, the marker lists nothing.
        intact: the contents of the files that have the marker's hashes, by path.
    """

    place: Path
    marker: Marker
    intact: Mapping[str, bytes]

    def __str__(self) -> str:
        return str(self.place) if self.place == Path.cwd() else relative(self.place)

    @property
    def changed(self) -> list[str]:
        """The released files that were edited or deleted."""
        return sorted(self.marker.files.keys() - self.intact.keys())

    @property
    def work(self) -> list[str]:
        """The changed files of the starter code."""
        return [path for path in self.changed if path.partition("/")[0] in self.marker.student]


def read_copy(place: Path) -> LabCopy:
    """Reads the folder or zip file `place`. Raises `UsageError` if it has no lab, or cannot be read."""
    place = place.resolve()
    marker, contents = _read_zip(place) if place.is_file() else _read_folder(place)
    intact = {}
    for path, content in contents.items():
        for version in (content, content.replace(b"\r\n", b"\n")):  # git for Windows may have changed the line ends
            if digest_of(version) == marker.files[path]:
                intact[path] = version
    return LabCopy(place, marker, intact)


def _read_folder(folder: Path) -> tuple[Marker, dict[str, bytes]]:
    check_is_lab(folder)
    marker = last_marker(folder) or Marker((), {})
    with on_os_error(f"{folder} cannot be read"):
        paths = [path for path in marker.files if (folder / path).is_file()]
        return marker, {path: bytes_of(folder / path, most_mib=_MOST_LAB_MIB) for path in paths}


def _read_zip(file: Path) -> tuple[Marker, dict[str, bytes]]:
    try:
        contents = apart(lambda: _released_members(ZipSource(file)), cpu_s=_MOST_ZIP_CPU_S, memory=_MOST_ZIP_MEMORY)
        return _marker_in_zip(contents.pop(MARKER)), contents
    except Overrun:
        reason = "unpacking it takes too much time or memory"
    except Refused as refusal:
        reason = str(refusal)
    raise UsageError(f"nothing was changed, because {file} is unusable: {reason}; download your course's lab again")


def _released_members(archive: ZipSource) -> dict[str, bytes]:
    """Returns release.json and the files that it lists, by their paths in the lab. Nothing is written to disk."""
    names = {member.path for member in archive.members() if member.kind is FileType.FILE}
    root = _root_of_lab(names)
    text = archive.read([root + MARKER], MOST_MARKER_MIB << 20)[root + MARKER]
    released_names = names & {root + path for path in _marker_in_zip(text).files}
    if archive.unpacked_size(released_names) > _MOST_LAB_MIB << 20:
        raise Refused(f"its lab unpacks to more than {_MOST_LAB_MIB} MiB")
    content_by_name = archive.read(released_names, _MOST_LAB_MIB << 20)
    return {name.removeprefix(root): content for name, content in content_by_name.items()} | {MARKER: text}


def _root_of_lab(names: set[str]) -> str:
    """Returns the folder of the zip's outermost release.json, such as "lab/", or "" if that file is at the top."""
    roots = [name.removesuffix(MARKER) for name in sorted(names) if name.rpartition("/")[2] == MARKER]
    if not roots:
        raise Refused(f"it has no {MARKER}")
    depth = min(root.count("/") for root in roots)
    outermost = [root for root in roots if root.count("/") == depth]
    if len(outermost) > 1:
        raise Refused(f"it has several labs, in {some([ascii(root) for root in outermost])}")
    return outermost[0]


def _marker_in_zip(text: bytes) -> Marker:
    marker = read_marker(text)
    if marker is None:
        raise Refused(f"its {MARKER} is damaged")
    return marker
