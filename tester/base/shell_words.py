"""Formats commands and paths for the user's shell: POSIX, or on Windows a form for both cmd and PowerShell."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable
from pathlib import Path

_PLAIN = re.compile(r"[\w/:=+][\w/:=+.-]*|\.[\w/.-]*|-[\w-]*(=[\w/:.-]+)?", re.ASCII)
"""Matches the words that need no quotes in either cmd or PowerShell."""


def quoted(word: str | Path, *, is_windows: bool = os.name == "nt") -> str:
    """Quotes `word`, if necessary, so that the shell reads it as one argument."""
    if not is_windows:
        return shlex.quote(str(word))
    text = word.as_posix() if isinstance(word, Path) else word
    return text if _PLAIN.fullmatch(text) else '"' + text.replace('"', '""') + '"'


def command_line(words: Iterable[str]) -> str:
    return " ".join(map(quoted, words))


def folded(command: str, width: int, *, indent: int, is_windows: bool = os.name == "nt") -> str:
    """Wraps `command`, which begins in column `indent`, into shell continuation lines of at most `width` columns.

    cmd and PowerShell continue lines differently, so on Windows a long command is only moved to a line of its own.
    """
    if indent + len(command) <= width:
        return command
    if is_windows:
        return f"\n{command}"
    lines: list[str] = []
    for word in map(shlex.quote, shlex.split(command)):
        if lines and indent + len(lines[-1]) + len(word) + 3 <= width:
            lines[-1] += f" {word}"
        else:
            lines.append(word)
    return f" \\\n{' ' * indent}".join(lines)


def relative(path: Path, start: Path | None = None) -> str:
    """Returns `path` relative to `start` (default: the current folder), with `/`. On another drive it is absolute."""
    try:
        return Path(os.path.relpath(path, start)).as_posix()
    except ValueError:
        return path.absolute().as_posix()


def readable(path: Path, start: Path | None = None) -> str:
    """Is like `relative`, but returns the absolute path if `path` is far from `start`, as an installed package is."""
    relative_path, absolute_path = relative(path, start), Path(os.path.abspath(path)).as_posix()
    leads_through_the_root = relative_path.endswith(f"..{absolute_path}")
    return absolute_path if leads_through_the_root or relative_path.startswith("../../../") else relative_path
