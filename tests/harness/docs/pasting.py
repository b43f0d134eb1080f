"""Finds the commands of a page, and types commands at the prompt of a real shell."""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Iterable, Mapping
from pathlib import Path

import pytest

from tests.harness.docs.documents import blocks_of, commands_of

AT_THE_PROMPT = {"bash": ["--norc", "--noediting", "-i"], "zsh": ["-f", "-i", "+Z"]}
"""The options under which each shell reads its input as typed, with no user's settings."""

_PROGRAM = r"(?:\.|cd|dask|docker|gh|git|kill|kvraft|make|pip|pytest|python[\d.]*|tester|uvx?|\S+/bin/\S+) "
_WORD = re.compile(r"""(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s;&|<>()\\`])+""")


def commands_in(page: Path) -> list[str]:
    """Returns the commands for bash and zsh in a page's fenced blocks, indented blocks and sentences."""
    commands = []
    for block in blocks_of(page):
        if block.kind == "console":
            commands += (command.text for command in commands_of(block))
        elif block.kind in ("bash", "sh", "shell", "zsh") or (block.kind == "text" and re.match(_PROGRAM, block.text)):
            commands += block.text.splitlines()
    prose = re.sub(r"(?ms)^```.*?^```$", "", page.read_text(encoding="utf-8"))
    commands += re.findall(rf"(?m)^    ({_PROGRAM}.*)", prose)
    return commands + [code for code in re.findall(r"`([^`\n]+)`", prose) if re.match(_PROGRAM, code)]


def paste(shell: str, lines: Iterable[str], folder: Path, variables: Mapping[str, str]) -> str:
    """Types `lines` at the shell's prompt, and returns their standard output. Skips the test if there is no shell."""
    return _output(shell, AT_THE_PROMPT[shell], lines, folder, variables)


def misread(shell: str, commands: list[str], folder: Path) -> list[str]:
    """Returns the commands whose words are others at the shell's prompt than in a bash script. None of them is run."""
    lines = []
    for number, command in enumerate(commands):
        words = " ".join(_WORD.findall(command.replace("$!", "PID").replace("$(", "(")))
        lines.append(f"printf '<%s>' {number} {words}\necho")
    meant, read = (
        {line.partition(">")[0]: line for line in printed.splitlines()}
        for printed in (_output("bash", [], lines, folder, {}), paste(shell, lines, folder, {}))
    )
    return [command for number, command in enumerate(commands) if read.get(f"<{number}") != meant[f"<{number}"]]


def _output(shell: str, options: list[str], lines: Iterable[str], folder: Path, variables: Mapping[str, str]) -> str:
    program = shutil.which(shell)
    if program is None:
        pytest.skip(f"{shell} is not installed: apt-get install {shell}")
    return subprocess.run(
        [program, *options],
        input="".join(f"{line}\n" for line in lines),
        cwd=folder,
        env={"HOME": str(folder), "LANG": "C.UTF-8", **variables, "HISTFILE": ""},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,  # without a terminal, the shell reads its standard input
        check=False,
    ).stdout
