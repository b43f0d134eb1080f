"""Hatchling's hooks, which derive the simulator's package from the whole package in the folder above.

    ../pyproject.toml --> version, dependencies, commands, and the files of the whole wheel --> those of the simulator

A source archive has no folder above it. It carries the simulator's files in `files/`, under their paths in the wheel.
"""

from __future__ import annotations

import tomllib
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.builders.wheel import WheelBuilder
from hatchling.metadata.plugin.interface import MetadataHookInterface

__all__ = ["Files", "Metadata"]

_ARCHIVED = "files"
_HARNESS = ("labrpc/", "raftlab/", "tester/")
_MATERIAL = "tester/material/"
_LEFT_OUT = ("tester/instructor/", _MATERIAL)
_KEPT_MATERIAL = tuple(_MATERIAL + name for name in ("LICENSE", "constraints.txt", "pyproject.toml"))

_MARKER = "simulator.txt"
"""The file by which `tester.base.material` recognises this package."""


class Metadata(MetadataHookInterface):
    def update(self, metadata: dict[str, Any]) -> None:
        settings = _files(Path(self.root))[f"{_MATERIAL}pyproject.toml"]
        whole = tomllib.loads(settings.read_text(encoding="utf-8"))["project"]
        metadata.update({key: whole[key] for key in metadata["dynamic"]})
        # pip skips a package whose version is installed already, so the two packages must differ in theirs.
        metadata["version"] = f"{whole['version']}+simulator"
        metadata["scripts"] = {"tester": whole["scripts"]["tester"]}


class Files(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":  # the wheel would hold copies, which no edit reaches
            raise ValueError("the simulator alone cannot be installed as editable; leave out -e")
        prefix = f"{_ARCHIVED}/" if self.target_name == "sdist" else ""
        build_data["force_include"].update({str(file): prefix + path for path, file in _files(Path(self.root)).items()})


def _files(here: Path) -> dict[str, Path]:
    """Returns the simulator's files by their paths in its wheel. `here` is the folder of this file."""
    if (here / "PKG-INFO").is_file():
        archived = here / _ARCHIVED
        return {file.relative_to(archived).as_posix(): file for file in archived.rglob("*") if file.is_file()}
    if not (here.parent / "labrpc").is_dir():
        raise ValueError(f"{here} is not inside raftlab's repository; build the simulator in a clone")
    whole = WheelBuilder(str(here.parent)).recurse_included_files()
    files = {Path(file.distribution_path).as_posix(): Path(file.path) for file in whole}
    return {path: file for path, file in files.items() if _is_kept(path)} | {_MATERIAL + _MARKER: here / _MARKER}


def _is_kept(path: str) -> bool:
    return path in _KEPT_MATERIAL or (path.startswith(_HARNESS) and not path.startswith(_LEFT_OUT))
