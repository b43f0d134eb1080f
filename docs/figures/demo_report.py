"""Draws the README's picture: the report of the demo's failure, as pytest prints it in a terminal with colours.

python docs/figures/demo_report.py     MISTAKE with SEED --pytest--> demo_report.svg
"""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any

from rich.console import Console
from rich.text import Text

from tester.engine.graded import graded_test
from tester.engine.pytest_command import start_pytest
from tester.instructor.samples import mutants
from tests.tools.matrix.report_figures import COLUMNS, printed_report
from tests.tools.terminal_svg import svg

__all__ = ["FILE", "MISTAKE", "SEED", "TEST", "picture"]

FILE = Path(__file__).with_suffix(".svg")
ROOT = FILE.parents[2]
TEST, SEED, MISTAKE = "test_many_elections", 4, "vote-taken-back-when-the-leader-speaks"
"""The run in which `tester demo` catches its broken Raft."""


def picture() -> str:
    """Returns the SVG picture of the report. To fit on one screen, it shows only the call with the mistake."""
    screen = _coloured_output()

    def row(beginning: str) -> int:
        return next(number for number, line in enumerate(screen) if line.plain.startswith(beginning))

    gap = [Text("…", "dim"), Text()]
    box = [*screen[row("╭") : row("╰") + 1], Text()]
    diagram = screen[row("What happened") : row("[1]")]
    faulty_call = screen[row("[2]") : row("Last writes")]
    replay = screen[row("replay ")].wrap(Console(), COLUMNS)
    lines = [*box, *diagram, *gap, *faulty_call, *gap, *replay]
    width = max(line.cell_len for line in lines)
    return svg(lines, width=width, title=f"The failure report of {TEST} with seed {SEED}")


def _coloured_output() -> list[Text]:
    """Runs pytest on the broken Raft, and returns the lines that it prints."""
    solution = mutants.find(ROOT / mutants.FOLDER, MISTAKE).solution(ROOT)
    folder = f".raftlab/demo/{MISTAKE}"
    with TemporaryFile("w+", encoding="utf-8") as output:

        def start_in_colour(arguments: Sequence[str], **options: Any) -> subprocess.Popen[Any]:
            return start_pytest([*arguments, "--color=yes"], **{**options, "stdout": output})

        if not printed_report(solution, graded_test(TEST), f"--seed={SEED}", start=start_in_colour, planted_in=folder):
            raise SystemExit(f"{MISTAKE} passes {TEST} with seed {SEED}; choose another seed here and in tester demo")
        output.seek(0)
        return [Text.from_ansi(line) for line in output.read().splitlines()]


if __name__ == "__main__":
    FILE.write_text(picture(), encoding="utf-8")
