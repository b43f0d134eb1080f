"""Makes the skeletons of all packages that students write: the lab's packages, and those that a course adds."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

import msgspec
from msgspec.structs import replace

from tester.base.material import HARNESS_ROOT
from tester.base.stored_files import load
from tester.course.commands import on_os_error
from tester.course.submission.imported_modules import module_of
from tester.instructor.release.own_parts import own_skeletons
from tester.instructor.release.release_rules import FILE
from tester.instructor.release.skeleton import ModuleRules, exported_names, skeleton

__all__ = ["lab_skeletons", "skeleton_files", "skeleton_json"]


class _Release(msgspec.Struct):
    """The table [modules] of release.toml, which holds the rules for the skeletons.

    It is read on its own, because `load_manifest` fails if the checkout has a file that release.toml does not list.
    """

    modules: dict[str, ModuleRules]


def skeleton_files() -> dict[str, bytes]:
    """Returns the skeleton's sources by path. A package that was removed from this copy of the project has none."""
    modules = load(HARNESS_ROOT / FILE, _Release).modules
    kept = [file for file in modules if (HARNESS_ROOT / file.partition("/")[0]).is_dir()]
    return lab_skeletons(HARNESS_ROOT, {file: replace(modules[file], file=file) for file in kept}) | own_skeletons()


def lab_skeletons(root: Path, rules: Mapping[str, ModuleRules]) -> dict[str, bytes]:
    """Returns {path: skeleton source} for each module in `rules`. The reference solution is read from `root`."""
    with on_os_error(f"the reference solution in {root} cannot be read"):
        sources = {file: (root / file).read_text(encoding="utf-8") for file in rules}
    exported: dict[str, frozenset[str]] = {}
    for file in sorted(sources, key=lambda file: file.endswith("__init__.py")):  # packages export names of modules
        exported[module_of(file)] = exported_names(sources[file], rules[file], exported)
    return {file: skeleton(source, rules[file], exported).encode() for file, source in sources.items()}


def skeleton_json(files: Mapping[str, bytes]) -> bytes:
    """Encodes {path: skeleton source} as JSON.

    A lab that lacks the reference solution cannot make the skeletons itself, and reads them from this JSON instead.
    """
    return (json.dumps({path: source.decode() for path, source in sorted(files.items())}, indent=1) + "\n").encode()
