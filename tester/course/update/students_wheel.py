"""Packs a students' tree as a wheel, from which `tester new` makes a lab.

    labrpc/, raftlab/, tester/, the lab's skeletons --> the same paths
    all other files, with release.json              --> below tester/material/
    pyproject.toml                                  --> raftlab-VERSION.dist-info/

The wheel is written directly, so it needs neither a build tool nor the network. The same tree gives the same bytes.
The format: https://packaging.python.org/specifications/binary-distribution-format/
"""

from __future__ import annotations

import base64
import csv
import hashlib
import io
import tomllib
import zipfile
import zlib
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import HARNESS
from tester.base.material import MATERIAL
from tester.course.commands import on_os_error
from tester.course.update.marker import marker_of
from tester.parts import LAB_PACKAGES

__all__ = ["Wheel", "read_wheel", "wheel_of"]

_WHEEL = b"Wheel-Version: 1.0\nGenerator: raftlab\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


@dataclass(frozen=True)
class Wheel:
    """A wheel in memory. `name` is its file name, and `members` maps each path in the archive to its content."""

    name: str
    members: Mapping[str, bytes]

    @property
    def files(self) -> dict[str, bytes]:
        """The contents of all members, under the paths that they have in a student's tree."""
        return {path.removeprefix(f"{MATERIAL}/"): content for path, content in self.members.items()}

    def packed(self) -> bytes:
        """Returns the bytes of the .whl file."""
        packed = io.BytesIO()
        with zipfile.ZipFile(packed, "w") as archive:
            for path, content in self.members.items():
                member = zipfile.ZipInfo(path)
                member.create_system, member.external_attr = 3, 0o100644 << 16  # Unix, a file that all may read
                archive.writestr(member, content, zipfile.ZIP_DEFLATED)
        return packed.getvalue()

    def write(self, folder: Path) -> Path:
        """Writes the wheel into `folder`, and returns its path. Raises `UsageError` if it cannot be written."""
        with on_os_error(f"the wheel cannot be written into {folder}"):
            folder.mkdir(parents=True, exist_ok=True)
            (folder / self.name).write_bytes(self.packed())
        return folder / self.name


def read_wheel(name: str, content: bytes) -> Wheel:
    """Unpacks the bytes of a .whl file. Raises `UsageError` if they are damaged."""
    try:
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            return Wheel(name, {path: archive.read(path) for path in archive.namelist()})
    except (zipfile.BadZipFile, zlib.error):
        raise UsageError(f"{name} is damaged; delete it, and run `tester update`") from None


def wheel_of(tree: Mapping[str, bytes]) -> Wheel:
    """Builds the wheel of a tree. Its version ends in a hash of the tree, because pip skips an installed version.

    Raises:
        UsageError: the tree's pyproject.toml is missing or damaged.
    """
    try:
        project = tomllib.loads(tree["pyproject.toml"].decode())["project"]
        version = f"{project['version']}+students.r{marker_of((), tree, with_contents=False).digest[:8]}"
        metadata = [
            "Metadata-Version: 2.1",
            f"Name: {project['name']}",
            f"Version: {version}",
            f"Summary: {project['description']}",
            f"Requires-Python: {project['requires-python']}",
            *(f"Requires-Dist: {requirement}" for requirement in project["dependencies"]),
        ]
        groups = {"console_scripts": project["scripts"], **project["entry-points"]}
    except (KeyError, ValueError) as error:
        raise UsageError(
            f"the lab's pyproject.toml is missing or damaged ({error}); restore it from a fresh copy of the lab"
        ) from None
    entry_points = "".join(
        f"[{group}]\n" + "".join(f"{name} = {target}\n" for name, target in entries.items())
        for group, entries in groups.items()
    )
    stem = f"{project['name'].replace('-', '_')}-{version}"
    members = {
        path if path.partition("/")[0] in (*HARNESS, *LAB_PACKAGES) else f"{MATERIAL}/{path}": content
        for path, content in sorted(tree.items())
    }
    members[f"{stem}.dist-info/METADATA"] = "".join(f"{line}\n" for line in metadata).encode()
    members[f"{stem}.dist-info/WHEEL"] = _WHEEL
    members[f"{stem}.dist-info/entry_points.txt"] = entry_points.encode()
    members[f"{stem}.dist-info/RECORD"] = _record(members, f"{stem}.dist-info/RECORD")
    return Wheel(f"{stem}-py3-none-any.whl", members)


def _record(members: Mapping[str, bytes], itself: str) -> bytes:
    text = io.StringIO()
    rows = csv.writer(text, lineterminator="\n")
    for path, content in members.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
        rows.writerow((path, f"sha256={digest}", len(content)))
    rows.writerow((itself, "", ""))
    return text.getvalue().encode()
