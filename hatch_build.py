"""Adjusts what `pip install -e .` and uv install. Hatchling, the build backend, runs this file.

An editable installation is a .pth file that names this folder. iCloud flags all files below .venv as hidden, and Python
skips a hidden .pth file. So each package also gets a forwarder in site-packages, which is an ordinary module. Type
checkers still follow the .pth file.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

_FORWARDER = '''"""Replaces itself by the package of the same name in the folder that was installed as editable."""

import importlib
import os
import sys

folder = {folder!a}
if not os.path.isfile(os.path.join(folder, __name__, "__init__.py")):
    raise ModuleNotFoundError(
        f"no module named {{__name__!r}} in {{folder}}; if you have moved that folder, run install.py in it",
        name=__name__,
    )
# The folder goes just before site-packages. So no further forwarder is found, and earlier entries keep their priority.
site = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
others = [entry for entry in sys.path if entry != folder]
place = next((number for number, entry in enumerate(others) if os.path.abspath(entry) == site), 0)
sys.path[:] = [*others[:place], folder, *others[place:]]
del sys.modules[__name__]
importlib.import_module(__name__)
'''


class Hook(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._escape_root()
        self._temporary = TemporaryDirectory()
        if version != "editable":
            return
        place = Path(self._temporary.name, "forwards-to.txt")  # for code that locates a package without importing it
        place.write_text(self.root, encoding="utf-8", errors="surrogateescape")
        build_data["force_include_editable"][str(place)] = f"raftlab-{place.name}"
        for name in self.build_config.only_include.values():
            if Path(name).name == name and Path(self.root, name, "__init__.py").is_file():
                forwarder = Path(self._temporary.name, f"{name}.py")
                forwarder.write_text(_FORWARDER.format(folder=self.root), encoding="ascii")
                build_data["force_include_editable"][str(forwarder)] = f"{name}/__init__.py"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._temporary.cleanup()

    def _escape_root(self) -> None:
        """Corrects `{root:uri}` in dependencies. Hatchling escapes only blanks, so pip would cut the path at # or ?."""
        expanded, escaped = self.metadata.context.format("{root:uri}"), Path(self.root).as_uri()
        dependencies = self.metadata.core.dependencies
        dependencies[:] = [dependency.replace(expanded, escaped) for dependency in dependencies]
