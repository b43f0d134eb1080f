"""Helpers for the grading commands and the instructor's commands: shared options, printing, and file errors."""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Callable, Iterator

import typer
from rich.console import Console
from rich.text import Text

from labrpc.errors import UsageError

PARTS = typer.Option(
    help="The parts to grade, separated by commas, such as 2A,2B.",
    show_default="the parts in course.toml, or else 2A to 4B",
)
ALL_RUNS = typer.Option(
    "--all-runs",
    help="Complete all runs of a test, even if further runs cannot change its points. This shows how "
    "often the test passes.",
)
FRESH = typer.Option("--fresh", help="Ignore cached results and run every test again.")
WALL_LIMIT = typer.Option(min=1, help="Stop a test run after this many seconds of real time.", metavar="SECONDS")
WORKERS = typer.Option(
    "--workers",
    "-n",
    min=1,
    help="How many test runs to execute in parallel.",
    metavar="N",
    show_default="one per CPU, or fewer if memory is short",
)


type Runner[Request] = Callable[[Console, Console, Request], int]


def as_command[Request](request: type[Request], run: Runner[Request]) -> Callable[..., None]:
    """Returns a command for Typer. It calls `run(out, err, request)`, whose result is the exit code.

    Args:
        request: a dataclass. Its fields are the command's arguments and options, and its docstring is the help.
    """

    def command(**options: object) -> None:
        raise typer.Exit(run(Console(highlight=False), Console(stderr=True, highlight=False), request(**options)))

    command.__doc__ = request.__doc__
    command.__signature__ = inspect.signature(request, eval_str=True)  # type: ignore[attr-defined]
    return command


def names(text: str) -> list[str]:
    return [name.strip() for name in text.split(",") if name.strip()]


@contextlib.contextmanager
def on_os_error(text: str) -> Iterator[None]:
    """Turns an `OSError` in this block into a `UsageError` with `text` and the system's reason."""
    try:
        yield
    except OSError as error:
        raise UsageError(f"{text}: {error.strerror or error}") from None


def say(console: Console, text: str, style: str = "") -> None:
    """Prints `text` as it is: without markup, and without breaking its lines."""
    console.print(Text(text, style=style), soft_wrap=True)


def say_stopped(console: Console, text: str) -> None:
    """Prints `text` after Ctrl-C, which may have left a line in the console's buffer although it was printed."""
    with console.capture():  # the capture takes that line out of the buffer
        pass
    say(console, text)


def warn(err: Console, *texts: str) -> None:
    for text in texts:
        say(err, text, "yellow")
