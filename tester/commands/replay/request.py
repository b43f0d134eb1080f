"""The run that `tester replay` is asked to repeat."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from rich.console import Console

from labrpc.errors import HarnessError, UsageError
from tester.clusters.run import Options, Plan
from tester.engine.pytest_command import run_pytest
from tester.engine.run_spec import RunSpec

if TYPE_CHECKING:
    from labrpc.analysis.replay.debugger import Break


HARNESS_FAULT = 3


@dataclass(frozen=True, kw_only=True)
class ReplayRequest:
    test: str
    name: str
    seed: int
    folder: Path
    until_ns: int | None
    breaks: list[Break]
    options: Options
    shrunk: Path | None
    ignores_risks: bool = False

    @property
    def world(self) -> str:
        """Returns a key for the code folder and the run's options. A recorded inbox is valid only for its key."""
        solution, schedule = self.options.solution, self.options.schedule
        parts = [
            "the repository's code" if solution is None else f"the code in {solution.resolve()}",
            "" if schedule == Options.schedule else f"schedule {schedule}",
            f"shrunk as in {self.shrunk.resolve()}" if self.shrunk else "",
            "risks ignored" if self.ignores_risks else "",
        ]
        return ", ".join(part for part in parts if part)

    def run(self, console: Console, arguments: Sequence[str]) -> int:
        """Repeats the whole run under pytest. Returns 0 if it passed, and 1 if it failed."""
        colour = "yes" if console.is_terminal and not console.no_color else "no"
        plan = Plan(waives_risks=self.ignores_risks)
        command = [*RunSpec(self.test, self.seed, self.options, plan, self.shrunk).arguments()]
        command += ["--replay-folder", str(self.folder), f"--color={colour}"]
        command += ["-p", "raftlab.plain_imports", "-p", "tester.commands.replay.plugin", "-p", "no:xdist"]
        command += ["-qq", "--capture=no", "--no-header", "--no-summary", "-o", "console_output_style=classic"]
        if self.breaks:  # time in the debugger must not end the test
            command.append("--timeout=0")
        command += arguments
        code = run_pytest(command)
        if code == HARNESS_FAULT:
            raise HarnessError(
                "the test or raftlab itself had an internal error, which is not a failure of your solution; see the "
                "output above"
            )
        if code in (4, 5):
            raise UsageError(f"there is no run of {self.test} to replay; see pytest's output above")
        if code not in (0, 1):
            raise UsageError(f"pytest ended with exit code {code}; see its output above")
        return code
