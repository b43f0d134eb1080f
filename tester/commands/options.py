"""The arguments and options that several commands share."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from tester.engine.risks import IGNORE_RISKS_HELP
from tester.engine.sandboxed import ALLOW_UNSANDBOXED_HELP

Test = Annotated[
    str,
    typer.Argument(
        help="The name of a test, such as test_re_election. To choose a test in a particular file, write FILE::TEST.",
        show_default=False,
    ),
]
Solution = Annotated[
    Path | None,
    typer.Option(help="The folder that contains the solution to test.", show_default="the lab that you are in"),
]
IgnoreRisks = Annotated[bool, typer.Option("--ignore-risks", help=IGNORE_RISKS_HELP)]
AllowUnsandboxed = Annotated[bool, typer.Option("--allow-unsandboxed", help=ALLOW_UNSANDBOXED_HELP)]
