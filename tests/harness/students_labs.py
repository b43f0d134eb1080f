"""Writes, installs and updates students' labs, faster than the commands do."""

from __future__ import annotations

import functools
import shutil
import zipfile
from collections.abc import Mapping
from importlib.util import cache_from_source
from pathlib import Path

from rich.console import Console

from raftlab.labs import WHEELS
from tester.course.update.apply import write_lab
from tester.course.update.changes import Release
from tester.course.update.update_tree import Update
from tester.instructor.release.build_release import unpacked_release
from tester.instructor.release.harness_wheel import with_wheel
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester


@functools.cache
def unpacked() -> Release:
    """The release without a course, before its harness is packed into a wheel."""
    return unpacked_release(ROOT)


@functools.cache
def plain_release() -> Release:
    return with_wheel(unpacked())


def students_lab(folder: Path) -> Path:
    """Writes what `tester new` writes, and returns `folder`."""
    write_lab(folder, plain_release())
    return folder


def marker_text(student, files: Mapping[str, bytes]) -> bytes:
    """Returns the release.json of a lab with these files."""
    return Release(tuple(student), files).marker.text()


def files_in(folder: Path | str) -> dict[str, bytes]:
    files = (path for path in Path(folder).rglob("*") if path.is_file() and not {".git", "__pycache__"} & {*path.parts})
    return {path.relative_to(folder).as_posix(): path.read_bytes() for path in files}


def install_harness(lab: Path, site: Path) -> Path:
    """Unpacks the lab's wheel into `site`, for PYTHONPATH. Returns `site`."""
    [wheel] = (lab / WHEELS).iterdir()
    shutil.rmtree(site, ignore_errors=True)
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(site)
    copy_bytecode(site.resolve())
    return site


def copy_bytecode(tree: Path) -> None:
    """Gives the lab's modules in `tree` the bytecode that they have here. Compiling them takes seconds."""
    for file in [*tree.glob("labrpc/**/*.py"), *tree.glob("tester/**/*.py")]:
        ours = ROOT / file.relative_to(tree)
        compiled, target = Path(cache_from_source(str(ours))), Path(cache_from_source(str(file)))
        if compiled.exists() and ours.read_bytes() == file.read_bytes():
            shutil.copystat(ours, file)  # bytecode is valid for a source with this modification time
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(compiled, target)


def update_to(lab: Path, release: Release) -> None:
    Update(lab, release).carry_out(Console(quiet=True))


def update_lab(lab: Path, course: Path) -> None:
    """Runs the instructor's `tester update`."""
    code, printed = run_tester("update", str(lab), "--course", str(course))
    assert code == 0, printed
