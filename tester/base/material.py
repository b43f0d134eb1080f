"""Locates the lab's material: graded tests, handouts, mutants, and whatever else students are given.

a checkout, or a lab               tests/labs, docs/handouts, tests/mutants, pyproject.toml, … beside raft/
an installed package               the same paths below tester/material/, where pyproject.toml puts them
the wheel in a lab                 has only the harness, and runs on the material of the lab
the simulator's package            has no tests, handouts or reference: it is for projects with servers of their own
"""

from __future__ import annotations

import importlib.util
from pathlib import Path

from labrpc.errors import UsageError
from raftlab.labs import is_lab

LABS = "tests/labs"
"""The folder of the graded tests, relative to `material_root`."""

MATERIAL = "tester/material"
"""The folder of the material inside an installed package."""

SKELETON = "tester/course/skeleton.json"
"""The JSON file with the skeleton's sources by path. It exists only in students' labs and Gradescope autograders."""

HARNESS_ROOT = Path(__file__).resolve().parents[2]
"""The folder that holds the `tester` package that is running."""

_INSTALLED = Path(__file__).resolve().parent.with_name("material")

_FORWARDS_TO = "raftlab-forwards-to.txt"
"""In site-packages, names the folder of an editable installation. `raft` there only forwards; see hatch_build.py."""

IS_SIMULATOR = (_INSTALLED / "simulator.txt").is_file()
"""Whether the simulator's package is running. A package named `raft` outside a lab is then the project's own."""

SIMULATOR_ONLY = (
    "only the simulator is installed here; for the reference solution, the graded tests and the commands of a course, "
    "install the whole of raftlab in another environment: pip install git+URL, without #subdirectory=simulator"
)
"""The end of an error message about something that the simulator's package lacks."""


def reference_root() -> Path:
    """Returns the folder that holds this installation's own raft/ and kvraft/."""
    spec = importlib.util.find_spec("raft")
    root = None if spec is None or spec.origin is None else Path(spec.origin).parent.parent
    if root is not None and (place := root / _FORWARDS_TO).is_file():
        root = Path(place.read_text(encoding="utf-8", errors="surrogateescape"))
        root = root if (root / "raft" / "__init__.py").is_file() else None
    if IS_SIMULATOR and (root is None or not is_lab(root)):
        raise UsageError(f"this command needs a solution of the lab (--solution DIR), and {SIMULATOR_ONLY}")
    if root is None:
        raise UsageError("no raft package is installed here; give the folder that contains raft/ with --solution DIR")
    return root


def material_root() -> Path:
    """Returns the folder that the material's paths, such as `LABS`, are relative to."""
    if IS_SIMULATOR:
        return _INSTALLED
    root = reference_root().resolve()
    return root if (root / LABS).is_dir() or not _INSTALLED.is_dir() else _INSTALLED


def is_packed(path: Path) -> bool:
    """Whether `path` lies in the material of an installed package, where nothing may be written."""
    return f"/{MATERIAL}/" in f"{path.resolve().as_posix()}/"


def is_test_data(path: str) -> bool:
    """Whether this path in a lab lies below tests/, but is not a file that pytest loads."""
    file = Path(path)
    return path.startswith("tests/") and not (file.match("test_*.py") or file.name in ("conftest.py", "__init__.py"))


def place_of(root: Path, path: str) -> Path:
    """Returns root/tester/material/`path` if that exists, as in an installed package, and otherwise root/`path`."""
    packed = root / MATERIAL / path
    return packed if packed.exists() else root / path
