"""Where the lab's material lies: graded tests, handouts, mutants, and whatever else students are given.

a checkout, or a student's tree    tests/labs, docs/handouts, tests/mutants, pyproject.toml, … beside raft/
an installed package               the same paths below tester/material/, where pyproject.toml puts them
the students' package              likewise, with all else of their tree that is not the lab's code
"""

from __future__ import annotations

import importlib.util
from pathlib import Path

from labrpc.errors import UsageError

__all__ = ["LABS", "MATERIAL", "SKELETON", "is_packed", "material_root", "place_of", "reference_root"]

LABS = "tests/labs"
"""The graded tests, seen from `material_root`."""

MATERIAL = "tester/material"
"""The folder for it in a package."""

SKELETON = "tester/course/skeleton.json"
"""Where students' labs and Gradescope's autograder keep the skeleton: path -> source. A checkout has no such file."""

_INSTALLED = Path(__file__).resolve().parent.with_name("material")


def reference_root() -> Path:
    """The folder that holds this installation's own raft/ and kvraft/."""
    spec = importlib.util.find_spec("raft")
    if spec is None or spec.origin is None:
        raise UsageError("no raft package is installed here; name one with --solution DIR")
    return Path(spec.origin).parent.parent


def material_root() -> Path:
    """The folder that the material's paths start from."""
    root = reference_root().resolve()
    return root if (root / LABS).is_dir() or not _INSTALLED.is_dir() else _INSTALLED


def is_packed(path: Path) -> bool:
    """Whether `path` lies in the material of an installed package, where nothing may be written."""
    return f"/{MATERIAL}/" in f"{path.resolve().as_posix()}/"


def place_of(root: Path, path: str) -> Path:
    """Where a file or folder of the project lies, if its packages are in `root`."""
    packed = root / MATERIAL / path
    return packed if packed.exists() else root / path
