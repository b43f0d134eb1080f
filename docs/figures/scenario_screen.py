"""Draws the README's picture of `tester scenario`: its screen during a run of the reference store.

python docs/figures/scenario_screen.py [FILE]     tester scenario leader-churn --> scenario_screen.svg, or FILE
"""

from __future__ import annotations

import io
import sys
from contextlib import chdir, redirect_stdout, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

import pytest
from rich.text import Text

from tester.cli import app
from tester.commands.scenario import command
from tester.load import screen
from tests.tools.terminal_svg import svg

__all__ = ["FILE", "picture"]

FILE = Path(__file__).with_suffix(".svg")
ROOT = FILE.parents[2]

_SCENARIO = "leader-churn"
_SECONDS = 15
_COLUMNS = 80


def picture() -> str:
    """Returns the SVG picture of the screen. Its title omits the speed of the run, which depends on the computer."""
    rows: list[Text] = []

    def keep_one_screen(_: screen.Screen, moment: screen.Moment) -> None:
        if not rows and moment.now >= _SECONDS:
            rows.extend(screen.rows_of(moment))
            rows[0].right_crop(len(f", {moment.phase}"))

    without_a_terminal = mock.patch.object(screen.Screen, "show", keep_one_screen)
    in_this_process = mock.patch.object(command, "run_pytest", pytest.main)
    with TemporaryDirectory() as folder, chdir(ROOT), without_a_terminal, in_this_process, suppress(SystemExit):
        app(["scenario", _SCENARIO, "--fast", "--report", str(Path(folder, "page.html"))])
    if not rows:
        raise SystemExit(f"tester scenario {_SCENARIO} has ended before {_SECONDS} s")
    return svg(rows, width=_COLUMNS, title=f"The screen of tester scenario {_SCENARIO}")


if __name__ == "__main__":
    with redirect_stdout(io.StringIO()):
        text = picture()
    Path(sys.argv[1] if sys.argv[1:] else FILE).write_text(text, encoding="utf-8")
