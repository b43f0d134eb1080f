"""Keeps private files out of git, with lines in the .gitignore of their folder. Every change is announced."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Sequence
from pathlib import Path

from rich.console import Console

from labrpc.base.output_paths import STDOUT
from tester.base.shell_words import quoted
from tester.base.text import some
from tester.course.commands import say, warn

GITIGNORE = ".gitignore"


def ignore_file(console: Console, file: Path, course: Path | None) -> None:
    """Makes git ignore `file`, if it is in a repository, or in the course's folder, which may become one."""
    if file == STDOUT or not file.is_file():
        return
    if file.is_symlink():  # git stores only the link, so its target is what matters
        file = file.resolve()
    is_in_course = course is not None and file.resolve().is_relative_to(course.parent.resolve())
    if is_in_course or _git(file.parent, "rev-parse", "--show-toplevel"):
        ignore_in(console, file.parent, [re.sub(r"[\\*?\[]", r"\\\g<0>", file.name)], str(file))


def ignore_in(console: Console, folder: Path, patterns: Sequence[str], what: str) -> None:
    """Makes git ignore the names in `folder` that match `patterns`. `what` describes these files in messages.

    A line such as `!/class.csv` is the user's decision to commit that file. Any obstacle is only a warning.
    """
    gitignore = folder / GITIGNORE
    try:
        content = gitignore.read_bytes() if gitignore.exists() else b""
        lines = content.decode("utf-8-sig", "replace").splitlines()
        private_patterns = [pattern for pattern in patterns if {f"!{pattern}", f"!/{pattern}"}.isdisjoint(lines)]
        _warn_if_tracked(console, folder, private_patterns)
        if new_patterns := _not_ignored(folder, private_patterns, lines):
            _append(gitignore, content, new_patterns)
            say(console, f"{gitignore}: {'extended' if content else 'created'}, so that git ignores {what}")
    except OSError as error:
        warn(console, f"cannot write {gitignore}: {error.strerror or error}; take care not to commit {what}")


def _not_ignored(folder: Path, patterns: Sequence[str], lines: Sequence[str]) -> list[str]:
    """Returns the `patterns` that neither the `lines` of the folder's .gitignore nor git's other rules cover."""
    unlisted = [pattern for pattern in patterns if {pattern, f"/{pattern}"}.isdisjoint(lines)]
    ignored = _git(folder, "check-ignore", "--no-index", "--", *unlisted) if unlisted else []
    return [pattern for pattern in unlisted if pattern not in ignored]


def _append(gitignore: Path, content: bytes, patterns: Sequence[str]) -> None:
    if gitignore.is_symlink() or b"\0" in content:
        raise OSError("it is a link or in UTF-16, so git does not read it")
    newline = "\r\n" if b"\r\n" in content else "\n"
    with gitignore.open("a", encoding="utf-8", errors="surrogateescape", newline=newline) as file:
        if content and not content.endswith(b"\n"):
            file.write("\n")
        file.writelines(f"/{pattern}\n" for pattern in patterns)


def _warn_if_tracked(console: Console, folder: Path, patterns: Sequence[str]) -> None:
    paths = _git(folder, "ls-files", "--", *patterns) if patterns else []
    if names := sorted({path.partition("/")[0] for path in paths}):
        places = [quoted(folder / name) for name in names]
        warn(
            console,
            f"git already tracks {some(places)}, which students must not see; run `git rm -r --cached "
            f"{' '.join(places)}`, and keep the repository's history private",
        )


def _git(folder: Path, *arguments: str) -> list[str]:
    """Returns the lines that git prints. There are none if git is not installed, or `folder` is in no repository."""
    # The repository may be a student's, whose setting core.fsmonitor could name a program to run.
    command = ["git", "-c", "core.fsmonitor=", "-c", "core.quotePath=false", *arguments]
    try:
        done = subprocess.run(command, cwd=folder, capture_output=True, check=False)
    except OSError:
        return []
    return done.stdout.decode(errors="replace").splitlines()
