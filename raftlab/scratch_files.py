"""Keeps a student's file such as random.py, at the top of a lab, from replacing the standard module of that name.

The lab's folder comes before the standard library on the search path of several processes. If the folder has such a
file, the standard library is put first in all of them.
"""

from __future__ import annotations

import os
import sys
from pathlib import Path


def clashing_files(folder: Path) -> list[Path]:
    """Returns the modules and packages directly in `folder` that have the name of a module of the standard library."""
    found = (*folder.glob("*.py"), *(file.parent for file in folder.glob("*/__init__.py")))
    return sorted(path for path in found if path.stem in sys.stdlib_module_names)


def python_path(*folders: Path) -> str:
    """Returns a value of PYTHONPATH that adds `folders` to the present value, without hiding the standard library."""
    first = _standard_library() if any(map(clashing_files, folders)) else []
    return os.pathsep.join(filter(None, (*first, *map(str, folders), os.environ.get("PYTHONPATH"))))


def prefer_standard_library(lab: Path) -> None:
    """Warns of the clashing files in `lab`, and makes this process and its children import the standard modules."""
    files = clashing_files(lab)
    if not files:
        return
    standard, inherited = _standard_library(), os.environ.get("PYTHONPATH", "")
    sys.path.sort(key=lambda entry: entry not in standard)
    prefix = os.pathsep.join(standard)
    if inherited.startswith(prefix):  # the parent process has done the rest
        return
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, (prefix, inherited)))
    os.environ["PYTHONSAFEPATH"] = "1"  # or pytest's workers would search the current folder first
    if prefix in inherited:  # the parent process has warned, but `use_lab` has put the lab in front again
        return
    for file in files:
        print(
            f"raftlab: {file} has the same name as Python's own module {file.stem}, so the tests ignore it, and "
            f"other programs may crash; rename it, for example to my_{file.name}",
            file=sys.stderr,
        )


def _standard_library() -> list[str]:
    """Returns the folders of the standard library: one with modules in Python, and one with compiled modules."""
    source = os.path.dirname(os.__file__)
    compiled = os.path.join(sys.base_exec_prefix, "DLLs") if os.name == "nt" else os.path.join(source, "lib-dynload")
    return [source, compiled]
