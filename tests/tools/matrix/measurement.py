"""Describes how a generated page's figures were measured: with which command, at which commit, on which machine."""

from __future__ import annotations

import os
import platform
import shlex
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from labrpc.base.lab_version import lab_version


@dataclass(frozen=True)
class Measurement:
    """The command, code version and machine of one measurement, each as Markdown text.

    Attributes:
        code: the git commit, or raftlab's version number outside a git checkout.
    """

    command: str
    code: str
    machine: str

    @classmethod
    def here(cls, root: Path, command: Iterable[str]) -> Measurement:
        """Returns the description for running `command` on this machine, with the code that is now in `root`."""
        cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
        noun = "core" if cores == 1 else "cores"
        machine = f"{platform.system()}, {cores} {noun}, Python {platform.python_version()}"
        return cls(f"`{shlex.join(command)}`", _code(root), machine)

    def markdown(self) -> str:
        return f"- **Command:** {self.command}\n- **Code:** {self.code}\n- **Machine:** {self.machine}"


def _code(root: Path) -> str:
    # A package may be installed inside another project's repository, whose commit is unrelated to ours.
    commit = _git(root, "rev-parse", "--short=7", "HEAD") if (root / ".git").exists() else ""
    if not commit:
        return f"raftlab {lab_version()}"
    is_changed = _git(root, "status", "--porcelain", "--", ".", ":(exclude)*.md")  # writing a page changes no code
    return f"commit {commit}, with uncommitted changes" if is_changed else f"commit {commit}"


def _git(root: Path, *arguments: str) -> str:
    """Runs git in `root` and returns its output, or "" if git fails or is not installed."""
    try:
        done = subprocess.run(
            ["git", "--no-optional-locks", *arguments], cwd=root, capture_output=True, text=True, check=True
        )
    except OSError, subprocess.CalledProcessError:
        return ""
    return done.stdout.strip()
