"""Commands and paths as they are printed, for the user's shell: a POSIX shell, or cmd and PowerShell alike."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable
from pathlib import Path

__all__ = ["command_line", "folded", "quoted", "relative"]

_PLAIN = re.compile(r"[\w/:=+][\w/:=+.-]*|\.[\w/.-]*|-[\w-]*(=[\w/:.-]+)?", re.ASCII)
"""Words that neither cmd nor PowerShell reads in a way of its own."""


def quoted(word: str | Path, *, is_windows: bool = os.name == "nt") -> str:
    """`word` as one argument of a command."""
    if not is_windows:
        return shlex.quote(str(word))
    text = word.as_posix() if isinstance(word, Path) else word
    return text if _PLAIN.fullmatch(text) else '"' + text.replace('"', '""') + '"'


def command_line(words: Iterable[str]) -> str:
    """The command that consists of `words`."""
    return " ".join(map(quoted, words))


def folded(command: str, width: int, *, indent: int, is_windows: bool = os.name == "nt") -> str:
    """`command`, which begins in column `indent`, in lines of at most `width` that the shell reads as one.

    cmd and PowerShell continue a line in different ways. So there a long command only gets a line of its own.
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
    """The way from `start`, or from the current folder, to `path`, with `/`. To another drive it is the whole path."""
    try:
        return Path(os.path.relpath(path, start)).as_posix()
    except ValueError:
        return path.absolute().as_posix()
