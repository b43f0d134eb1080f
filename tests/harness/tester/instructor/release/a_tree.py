"""Students' trees that are cheap to make and to run in."""

from __future__ import annotations

import shutil
from importlib.util import cache_from_source
from pathlib import Path

from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.students_tree import make_tree
from tester.instructor.release.write_release import write_tree
from tests.harness.conftest import ROOT


def students_tree(folder: Path) -> Path:
    """Writes what `tester release` writes, with bytecode; returns `folder`."""
    write_tree(make_tree(load_manifest(ROOT)), folder)
    copy_bytecode(folder)
    return folder


def copy_bytecode(tree: Path) -> None:
    """Gives the lab's modules in `tree` the bytecode that they have here. Compiling them takes seconds."""
    for file in [*tree.glob("labrpc/**/*.py"), *tree.glob("tester/**/*.py")]:
        ours = ROOT / file.relative_to(tree)
        compiled, target = Path(cache_from_source(str(ours))), Path(cache_from_source(str(file)))
        if compiled.exists() and ours.read_bytes() == file.read_bytes():
            shutil.copystat(ours, file)  # bytecode is valid for a source with this modification time
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(compiled, target)
