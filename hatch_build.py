"""Adjusts what `pip install -e .` and uv install. Hatchling, the build backend, runs this file.

An editable installation is a .pth file that names this folder. iCloud flags all files below .venv as hidden, and Python
skips a hidden .pth file. So each package also gets a forwarder in site-packages, which is an ordinary module.

Editors look for a package along the `sys.path` that Python reports, and would stop at the forwarder. A second .pth file
therefore moves this folder before site-packages, so that a forwarder is found only if the .pth files are hidden.
"""

from __future__ import annotations

from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

_FOLDER = '''"""Puts the folder that was installed as editable on the search path.

PYTEST_DONT_REWRITE: without this word, pytest warns that a .pth file has already imported this module.
"""

import os
import sys

FOLDER = {folder!a}


def put_before_site_packages():
    """Moves the folder just before site-packages. Earlier entries keep their priority."""
    site = os.path.dirname(os.path.abspath(__file__))
    place = next((number for number, entry in enumerate(sys.path) if os.path.abspath(entry) == site), 0)
    if FOLDER not in sys.path[:place]:
        sys.path[place:] = [FOLDER, *(entry for entry in sys.path[place:] if entry != FOLDER)]
'''

_PTH = "import _raftlab_folder; _raftlab_folder.put_before_site_packages()\n"

_FORWARDER = '''"""Replaces itself by the package of the same name in the folder that was installed as editable."""

import importlib
import os
import sys

from _raftlab_folder import FOLDER, put_before_site_packages

if not os.path.isfile(os.path.join(FOLDER, __name__, "__init__.py")):
    raise ModuleNotFoundError(
        f"no module named {__name__!r} in {FOLDER}; if you have moved that folder, run install.py in it, or, if you "
        "use another environment than its .venv, run `pip install -c constraints.txt -e .` in it",
        name=__name__,
    )
put_before_site_packages()
del sys.modules[__name__]
importlib.import_module(__name__)
'''


class Hook(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._escape_root()
        self._temporary = TemporaryDirectory()
        if version != "editable":
            return
        files = {
            "raftlab-forwards-to.txt": self.root,  # for code that locates a package without importing it
            "_raftlab_folder.py": _FOLDER.format(folder=self.root),
            "raftlab-folder.pth": _PTH,
        }
        for name in self.build_config.only_include.values():
            if Path(name).name == name and Path(self.root, name, "__init__.py").is_file():
                files[f"{name}/__init__.py"] = _FORWARDER
        for number, (path, text) in enumerate(files.items()):
            file = Path(self._temporary.name, str(number))
            file.write_text(text, encoding="utf-8", errors="surrogateescape")
            build_data["force_include_editable"][str(file)] = path

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self._temporary.cleanup()

    def _escape_root(self) -> None:
        """Corrects `{root:uri}` in dependencies. Hatchling escapes only blanks, so pip would cut the path at # or ?."""
        expanded, escaped = self.metadata.context.format("{root:uri}"), Path(self.root).as_uri()
        dependencies = self.metadata.core.dependencies
        dependencies[:] = [dependency.replace(expanded, escaped) for dependency in dependencies]
