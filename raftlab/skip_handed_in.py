"""The pytest plugin that keeps pytest from loading the tests and conftest.py files of work that was handed in."""

from __future__ import annotations

import os
from itertools import pairwise
from pathlib import Path

import pytest

from raftlab.handed_in import is_handed_in, places_around, places_named_in


class SkipHandedIn:
    def __init__(self) -> None:
        self._places: list[Path] = []

    @classmethod
    def register(cls, pluginmanager: pytest.PytestPluginManager) -> None:
        if not pluginmanager.has_plugin(__name__):
            pluginmanager.register(cls(), __name__)

    @pytest.hookimpl(tryfirst=True)
    def pytest_load_initial_conftests(self, early_config: pytest.Config, args: list[str]) -> None:
        """Raises `UsageError` if pytest has been pointed at the tests or the settings of such work."""
        known, here = early_config.known_args_namespace, early_config.invocation_params.dir
        self._places += places_around(here)
        # If pytest does not know the option yet, it takes the option's value for a folder of tests.
        solutions = {value for option, value in pairwise(args) if option == "--solution" and is_handed_in(here / value)}
        known.file_or_dir = [path for path in known.file_or_dir if path not in solutions]
        tests = [here / path.partition("::")[0] for path in known.file_or_dir]
        settings = [early_config.inipath] if early_config.inipath else []
        for path in (*settings, *([path for path in tests if os.path.exists(path)] or [here])):
            if is_handed_in(path):
                raise pytest.UsageError(
                    f"{path} was handed in, and pytest would run the tests or plugins there with your permissions; "
                    "run pytest on your own tests, and name the student's folder with --solution=DIR"
                )

    def pytest_ignore_collect(self, collection_path: Path) -> bool | None:
        if collection_path.is_dir():
            self._places += places_named_in(collection_path)
        # None lets other plugins decide.
        return any(map(collection_path.is_relative_to, self._places)) or None
