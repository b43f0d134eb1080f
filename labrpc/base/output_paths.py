"""Makes `-` mean standard output where a command of `tester` or `kvraft` is told which file to write.

Give `output_path` to Typer as the `parser` of the option. A parser is needed because `Path("./-") == Path("-")`: only
the typed text tells the file from standard output. With `-`, a command prints its messages to standard error.
The name has no special meaning where a command expects a folder, or in course.toml.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path

from labrpc.errors import UsageError

STDOUT = Path("-")
"""Stands for standard output. A file of that name has an absolute path; see `as_file`."""

DASH_HELP = "Use - to write to standard output."
"""Ends the help of each option that `output_path` parses."""


def output_path(text: str | Path) -> Path:
    """Parses the name of a file to write. Returns `STDOUT` for `-`, but not for `./-`."""
    return STDOUT if text == "-" else as_file(Path(text))


def as_file(path: Path) -> Path:
    """Returns a path of the same file that cannot be mistaken for `STDOUT`."""
    return path.absolute() if path == STDOUT else path


output_path.__name__ = "path"  # the help shows a parser's name


def check_one_stdout(outputs: Mapping[str, Path | bool | None]) -> None:
    """Raises `UsageError` if several outputs would go to standard output.

    Args:
        outputs: maps each option to its value. True is the value of a flag that prints there, such as `--json`.
    """
    names = [name if value is True else f"{name} -" for name, value in outputs.items() if value in (True, STDOUT)]
    if len(names) > 1:
        raise UsageError(f"{' and '.join(names)} would both write to standard output; name a file in place of -")


def check_no_terminal(path: Path | None, what: str) -> None:
    """Raises `UsageError` if `what`, such as "a zip", would be written to a terminal."""
    if path == STDOUT and sys.stdout is not None and sys.stdout.isatty():
        raise UsageError(f"{what} is not written to a terminal; redirect standard output, or name a file in place of -")


def check_writable(file: Path) -> None:
    """Raises UsageError if `file` cannot be written. Call it before a long run whose result goes there."""
    folder = file.absolute().parent
    if not folder.is_dir():
        raise UsageError(f"{folder} is not a directory, so {file.name} cannot be written there")
    if file.is_dir():
        raise UsageError(f"cannot write {file}: it is a directory; name a file in it")
    if not os.access(file if file.exists() else folder, os.W_OK):
        raise UsageError(f"cannot write {file}: permission denied; name another file")


def name_of(path: Path) -> str:
    """Returns what a message calls `path`."""
    return "standard output" if path == STDOUT else str(path)


def write_output(path: Path, content: str | bytes | Iterable[bytes], *, must_be_whole: bool = False) -> None:
    """Writes to a file or to `STDOUT`. Text is written in UTF-8, whatever the encoding of standard output is.

    Args:
        must_be_whole: whether it is an error if the reader closes the pipe early, as `head` does.

    Raises:
        OSError: the content could not be written.
    """
    chunks = [content.encode()] if isinstance(content, str) else [content] if isinstance(content, bytes) else content
    if path != STDOUT:
        with path.open("wb") as file:
            file.writelines(chunks)
        return
    if sys.stdout is None:
        raise OSError("standard output is closed")
    try:
        for chunk in chunks:
            while chunk:  # under `python -u` a write may take only a part
                chunk = chunk[sys.stdout.buffer.write(chunk) :]
        sys.stdout.buffer.flush()
    except OSError as error:
        with open(os.devnull, "wb") as nowhere:  # else the flush at Python's exit would fail again
            os.dup2(nowhere.fileno(), sys.stdout.fileno())
        if must_be_whole or not isinstance(error, BrokenPipeError):
            raise
