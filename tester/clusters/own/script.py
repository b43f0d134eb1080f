"""Describes a server that runs as a Python script or module with command-line arguments."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from labrpc.errors import UsageError


class Script:
    """What follows `python` on a command line: `Script("node.py", "--port", 5001)` or `Script("-m", "store.node", 1)`.

    Args:
        folder: the folder in which you would type the command; by default pytest's root folder.
        files: files that the program reads, such as its configuration. Give names to copy from `folder`, or a dict
            from names to contents. At each start, files that the server's own folder lacks are copied into it.
        env: additional environment variables.

    Raises:
        UsageError: there is no command.
    """

    def __init__(
        self,
        *command: object,
        folder: str | os.PathLike[str] = "",
        files: Iterable[str] | Mapping[str, str | bytes] = (),
        env: Mapping[str, str] | None = None,
    ) -> None:
        words = list(map(str, command))
        self._is_module = words[:1] == ["-m"]
        self._argv = words[self._is_module :]
        if not self._argv or not (self._is_module or self._argv[0].endswith(".py")):
            raise UsageError(
                f"Script{command} is not a command; pass the words after `python`, as in Script('node.py', '--id', 1)"
            )
        self._folder, self._env = Path(folder), dict(env or {})
        self._files = files if isinstance(files, Mapping) else [files] if isinstance(files, str) else list(files)

    def place(self, root: Path) -> tuple[str, Path]:
        """Returns the script's module name, and the folder that Python searches first for imports.

        Raises:
            UsageError: there is no such file.
        """
        folder, name = (root / self._folder).resolve(), self._argv[0]
        if self._is_module:
            return name, folder
        if not (folder / name).is_file():
            raise UsageError(f"there is no script {name} in {folder}; name its folder with folder=")
        return (folder / name).stem, (folder / name).parent

    def config(self, root: Path, modules: Iterable[str]) -> dict[str, Any]:
        """Returns the host config for `tester.programs.own_script`. `modules` are the names of the modules under test.

        Raises:
            UsageError: the script's module or one of its files is missing.
        """
        name = self.place(root)[0]
        module = next((option for option in (f"{name}.__main__", name) if option in modules), None)
        if module is None:
            raise UsageError(f"there is no module {name} to run; correct its name, or name its folder with folder=")
        try:
            given = (
                self._files
                if isinstance(self._files, Mapping)
                else {file: (root / self._folder / file).read_bytes() for file in self._files}
            )
        except OSError as error:
            raise UsageError(f"a file of script {self._argv[0]} cannot be read: {error}") from None
        files = {name: data.encode() if isinstance(data, str) else data for name, data in given.items()}
        return {"module": module, "argv": self._argv, "env": self._env, "files": files}

    def __repr__(self) -> str:
        python = "python -m" if self._is_module else "python"
        return f"<{python} {' '.join(self._argv)}>"
