"""Runs the code under test with pdb. At `breakpoint()`, the simulator stops and the prompt opens.

    breakpoint() --DebuggedRun--> labrpc.analysis.replay.debugger --q--> LeftDebugger in the test --> the session ends

Repetitions of a run, for later symptoms and for shrinking, are plain `Run`s. They never stop.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Sequence
from pathlib import Path

from labrpc.analysis.replay.debugger import Break, DebuggedMachines, Terminal, check_line
from labrpc.base.decision_ledger import Ledger
from labrpc.base.folder_walk import files_below
from labrpc.compiler.bundle import CodeBundle
from labrpc.virtual.step_machine import StepMachines
from tester.clusters.run import Options, Plan, Run
from tester.parts import PACKAGES

_CALL = re.compile(r"^[^#\n]*\b(breakpoint|set_trace)\(", re.MULTILINE)


class LeftDebugger(BaseException):
    """The user has quit pdb, which ends the run. It does not derive from `Exception`, because tests may catch that."""


def calls_breakpoint(code: CodeBundle | Path) -> bool:
    """Whether the code under test calls `breakpoint()`. `code` is a bundle, or the folder of a solution."""
    if isinstance(code, Path):
        files = (file for package in PACKAGES for file in files_below(code / package, "*.py"))
        texts = [file.read_text(encoding="utf-8", errors="replace") for file in files]
    else:
        texts = list(code.sources.values())
    return any(_CALL.search(text) for text in texts if "breakpoint(" in text or "set_trace(" in text)


def check_lines(code: CodeBundle, breaks: Sequence[Break]) -> None:
    """Raises `UsageError` if a breakpoint names a line that the code under test does not have."""
    for stop in breaks:
        if stop.line:
            check_line(code, stop.file, stop.line)


class DebuggedRun(Run):
    """A run whose servers stop in pdb, at `breaks` and at each call of `breakpoint()`.

    Args:
        stops: if False, the servers never stop.
        terminal: see `labrpc.analysis.replay.debugger.Terminal`.
    """

    def __init__(
        self,
        seed: int,
        options: Options | None = None,
        *,
        plan: Plan | None = None,
        breaks: Sequence[Break] = (),
        stops: bool = True,
        terminal: Terminal = contextlib.nullcontext,
    ) -> None:
        super().__init__(seed, options, plan=plan)
        self.debugged: DebuggedMachines | None = None
        """The machines of the latest cluster, or None if they run without the debugger."""
        self._breaks = breaks
        self._stops = stops
        self._terminal = terminal

    def machines(self, ledger: Ledger | None = None) -> StepMachines:
        in_children = self.options.servers == "processes" and not self.options.is_real
        if in_children or not self._stops:
            return super().machines(ledger)
        check_lines(self.options.bundle(), self._breaks)
        everywhere = calls_breakpoint(self.options.bundle())
        if not (self._breaks or everywhere):
            return super().machines(ledger)
        self.debugged = DebuggedMachines(
            self.options.bundle(), self._breaks, self._leave, ledger, everywhere=everywhere, terminal=self._terminal
        )
        return self.debugged

    def _leave(self) -> None:
        self.clusters[-1].coordinator.interrupt(LeftDebugger())
