"""The releases: the files that each has stored, and its source in git's history.

The archive release-VERSION.tar.xz has samples of the formats that a release introduced or extended. That release wrote
them. HTML pages were then removed to save room, also from the gradings' table of artefacts, and the absolute path of
course.toml was replaced.

    0.1.0           a journal, a history, a shrunk run, an inbox, a kept failure, a grading (2), data of nodes (1)
    0.1.0-5fdf2e1   data of nodes (2), a backup, a grading with days late (2), runs of parts 1A and 5A
    0.2.0           a kept failure with a recording, a course's lists, saved plays, histories of transactions, seen.json
    0.3.0           gradings (3), of which one was migrated; cause.json; the release.json of a small lab
    0.4.0           a recording and a cause with values, a grading with scales
    0.5.0           a kept failure with its blamed event and the times of a race; a grading with a draft from Moodle
    0.6.0           a grading that records the version of its tests and the grades that were written for an upload
    0.7.0           a grading with risks and the hash of an upload; a release.json with hashes of contents; a shrunk run
                    and an inbox with the new timing, and the Raft that they belong to; a shrunk situation with its
                    Raft and its kept failure
    0.8.0           a kept failure with a story and edits of lists; a shrunk run that ignores risks, and its Raft; a
                    grading with its policies and a harmful risk; a release.json with default runs and a course's page;
                    a kept failure of part 5A; a course with pages of its own
    0.9.0           kept failures of parts 2A and 5A with the servers' states; a semester with the stamps of its course
                    file, the fingerprint of its secret, and published answers
    0.10.0          a course that hands out a small lab and a Raft, and the release.json with that lab's parts
    0.11.0          a semester with a calendar, recorded reports and graded-folders.json; a release.json with the
                    course's Python; two nodes that wait for the third initial member
"""

from __future__ import annotations

import contextlib
import io
import sqlite3
import subprocess
import tarfile
import zlib
from pathlib import Path
from typing import Any

import msgspec
import pytest

from tests.harness.conftest import ROOT

COMMITS = {
    "0.3.0": "b5663fab644e47663cce04b470e157a9b42cc06c",
    "0.4.0": "5b1aa0b3a2e5aef1210adc189eb3d1b2e8b6f0cd",
    "0.5.0": "09193ce7cee35420b89e5806324506f28fddb176",
    "0.6.0": "3f209f7bfaabfe5690d10fd76130b1a1dda8d76a",
    "0.7.0": "57f65c5f208a6e6fdb813bb769ff10f688d00190",
    "0.8.0": "60d783c1c9c2e0fe73876821fe91276e24506ab5",
    "0.9.0": "6817f8d5146b232cbca6210288388ccf22db964f",
    "0.10.0": "49003ed101bc1246911073aeb13e3df58bb74460",
    "0.11.0": "f7766340a78d8ea350588b54b1018c2be9d9f6d9",
}
"""The commits whose code makes labs for the tests of updates, the earliest first."""

WITH_SAMPLES = sorted(
    file.name.removeprefix("release-").removesuffix(".tar.xz") for file in Path(__file__).parent.glob("release-*.xz")
)
"""The releases that have an archive."""


def unpack(release: str, folder: Path) -> Path:
    """Writes the samples of `release` into `folder`; returns it."""
    return _extract(Path(__file__).with_name(f"release-{release}.tar.xz").read_bytes(), folder)


def check_out(release: str, folder: Path, *paths: str) -> Path:
    """Writes the source of `release`, or only `paths` of it, into `folder`; returns it. Skips without the history."""
    commit = COMMITS[release]
    try:
        subprocess.run(["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True, check=True)
    except OSError, subprocess.CalledProcessError:
        pytest.skip(
            f"commit {commit[:7]} (release {release}) is missing; in a shallow clone, run git fetch --unshallow"
        )
    return _extract(subprocess.check_output(["git", "archive", commit, *paths], cwd=ROOT), folder)


def _extract(archive: bytes, folder: Path) -> Path:
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(folder, **({"filter": "data"} if hasattr(tarfile, "data_filter") else {}))
    return folder


def rows_of(grades: Path, query: str) -> list[sqlite3.Row]:
    """Queries the grading in the folder `grades` without our code, and so without migrating it."""
    with contextlib.closing(sqlite3.connect(grades / "grades.sqlite")) as database:
        database.row_factory = sqlite3.Row
        return database.execute(query).fetchall()


def hand_ins_of(grades: Path, folder: Path) -> Path:
    """Writes each student's code, which a grading stores, into a subfolder of `folder`; returns `folder`."""
    for name, files in rows_of(grades, "SELECT name, files FROM submissions JOIN trees USING (digest)"):
        for path, content in msgspec.msgpack.decode(zlib.decompress(files)).items():
            (folder / name / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / name / path).write_bytes(content)
    return folder


def assert_contains(read: object, stored: object) -> None:
    """Asserts that `read`, once it is encoded again, has every field of the plain data `stored`, with its value.

    It may have further fields, and further items at the end of an array: a later release may add them to a struct.
    """
    _assert_contains(msgspec.to_builtins(read, builtin_types=(bytes,)), stored, "")


def _assert_contains(read: Any, stored: object, path: str) -> None:
    if isinstance(stored, dict):
        fields = {str(key): value for key, value in read.items()}  # JSON has only texts as keys
        for key, value in stored.items():
            assert str(key) in fields, f"{path}.{key} is stored, but was not read"
            _assert_contains(fields[str(key)], value, f"{path}.{key}")
    elif isinstance(stored, list):
        assert len(read) >= len(stored), f"{path} has {len(stored)} items, but {len(read)} were read"
        for place, value in enumerate(stored):
            _assert_contains(read[place], value, f"{path}[{place}]")
    else:
        assert read == stored, f"{path} is {stored!r}, but was read as {read!r}"
