"""A test that pytest has collected, as the lab runs it: once more on the same run, or again by a command."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tester.base.shell_words import command_line, relative
from tester.clusters.run import Options, Run
from tester.engine.find_test import file_name_of
from tester.plugin.prompt import without_prompts

__all__ = ["PytestTest"]


class PytestTest:
    """See `tester.engine.attempt.LabTest`. Its fixtures are set up already, so every attempt gets the same `Run`."""

    def __init__(self, item: pytest.Item) -> None:
        self._item = item
        self._function = getattr(item, "obj", None)  # --trace puts another in its place

    @property
    def name(self) -> str:
        """The function's name, with its own parameters if it has any."""
        return file_name_of(self._case)

    @property
    def _case(self) -> str:
        """Its node ID within its file, without what --runs adds."""
        name, _, case = self._item.nodeid.partition("::")[2].partition("[")
        parts = case.removesuffix("]").split("-")
        number = getattr(getattr(self._item, "callspec", None), "params", {}).get("run_number")
        if f"run{number}" in parts:
            parts.remove(f"run{number}")
        return f"{name}[{'-'.join(parts)}]" if case and parts else name

    def attempt(self, run: Run) -> Exception | None:
        """Runs it once more; returns what it raised. `run` must be the one that its fixtures have."""
        item: Any = self._item
        item.obj = self._function
        try:
            with without_prompts(item.config):
                item.runtest()
        except Exception as error:
            return error
        return None

    def arguments(self, run: Run, folder: Path, shrunk: Path | None) -> list[str]:
        """What to give pytest, in `folder`, to have `run` again.

        Args:
            shrunk: the file that holds what is left of the run; None: it is whole.
        """
        arguments = [f"{relative(self._item.path, folder)}::{self._case}", "--seed", str(run.seed)]
        options = run.options
        if options.is_real:
            arguments += ["--clock", options.clock]
        if options.switch_interval is not None:
            arguments += ["--gil-switch-interval", f"{options.switch_interval:g}"]
        if options.servers != "threads":
            arguments += ["--servers", options.servers]
        if options.solution is not None:
            arguments += ["--solution", relative(options.solution, folder)]
        if options.schedule != Options.schedule:
            arguments += ["--schedule", options.schedule]
        if shrunk is not None:
            arguments += ["--shrunk", relative(shrunk, folder)]
        return arguments

    def replay_command(self, run: Run, folder: Path) -> str:
        """The command that runs it on the virtual clock, under the same seed; to be typed in `folder`."""
        command = ["tester", "replay", self._case.rpartition("::")[2], "--seed", str(run.seed)]
        if run.options.solution is not None:
            command += ["--solution", relative(run.options.solution, folder)]
        return command_line(command)
