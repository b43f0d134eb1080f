"""Reads which files one of the correct designs shares with other solutions.

They are listed in the table `shared` of its variant.toml, because Git for Windows does not create symbolic links.
"""

from __future__ import annotations

from pathlib import Path

from msgspec import Struct, field

from tester.base.stored_files import load

DESCRIPTION = "variant.toml"


class _Description(Struct):
    shared: dict[str, str] = field(default_factory=dict)


def shared_files(design: Path) -> dict[str, str]:
    """Returns {a file's path in the solution: its source's path in the checkout} for the design in this folder."""
    path = design / DESCRIPTION
    return load(path, _Description).shared if path.is_file() else {}
