"""Finds the folders that pip leaves behind when the simulator replaces the whole package.

pip does not remove the bytecode that pytest writes, so site-packages/raft/ stays. Python imports that folder as an
empty package, and prefers it to a project's own `raft` that setuptools has installed as editable.
"""

from __future__ import annotations

from pathlib import Path

SOLUTIONS = ("kvraft", "mapreduce", "raft", "shardkv", "txnkv")
"""The packages that only the whole of raftlab has."""


def leftovers_in(site: Path) -> list[Path]:
    """Returns the folders in `site` that have the name of a solution's package, and hold only cached bytecode."""
    folders = (site / name for name in SOLUTIONS if (site / name).is_dir())
    return [folder for folder in folders if not (folder / "__init__.py").exists() and _has_only_bytecode(folder)]


def _has_only_bytecode(folder: Path) -> bool:
    return {file.parent.name for file in folder.rglob("*") if file.is_file()} == {"__pycache__"}
