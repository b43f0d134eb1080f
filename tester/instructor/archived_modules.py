"""Imports the instructor's modules that an installed package holds in its archive. setup.py chooses them."""

from __future__ import annotations

import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path

from raftlab.labs import INSTALLED
from tester.base.material import MATERIAL
from tester.base.material_archive import archived_files, installed_file

__all__ = ["install"]


class _Loader(SourceFileLoader):
    def get_data(self, path: str) -> bytes:
        return installed_file(Path(path))


class _Finder:
    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        file = f"{name.replace('.', '/')}.py"
        if not name.startswith("tester.instructor.") or file not in archived_files(INSTALLED / MATERIAL):
            return None
        return spec_from_file_location(name, INSTALLED / file, loader=_Loader(name, str(INSTALLED / file)))


def install() -> None:
    """Lets `import` and `python -m` find them. The archive is read only for a module that has no file."""
    sys.meta_path.append(_Finder())
