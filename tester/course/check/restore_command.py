"""`tester restore`: undoes the edits that make a lab's points differ from those of the instructor's autograder."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from labrpc.storage.files import replacing
from raftlab.labs import MARKER
from tester.base.text import some
from tester.course.check.edited_files import edited_files, from_a_fresh_copy, released_version
from tester.course.commands import on_os_error, say
from tester.course.update.apply import KEPT, check_links, keep
from tester.course.update.marker import marker_in


def register(app: typer.Typer) -> None:
    app.command(
        "restore",
        epilog="Exit codes: 0 on success, 2 for a usage error or if a released file cannot be found, and 3 for an "
        "internal error of raftlab.",
    )(restore_command)


def restore_command(
    lab: Annotated[
        Path, typer.Argument(metavar="DIR", help="The lab folder to restore.", show_default="the current folder")
    ] = Path(),
) -> None:
    """Undo your changes to a lab's tests, keeping your code.

    This command restores the graded tests, their data and course.toml as your
    course released them. It saves your versions in kept-edits/. Your solution and
    your own files stay as they are.

    The released files come from the copy in your lab's folder .raftlab, or from
    your lab's git history. If they are in neither place, go to a fresh copy of
    the lab that your course handed out, and run the command there:

      python -m tester restore ../my-lab

    Otherwise, run it in your own lab:

      tester restore
    """
    marker, console = marker_in(lab), Console(highlight=False)
    if marker is None:
        raise UsageError(f"{lab.resolve()} is not a lab, because it has no {MARKER}; name the folder of your lab")
    edited = edited_files(lab)
    check_links(lab, edited)
    found = {path: content for path in edited if (content := released_version(lab, marker, path)) is not None}
    replaced = [path for path in found if (lab / path).is_file()]
    with on_os_error(f"cannot restore {lab.resolve()}"):
        for path in replaced:
            keep(lab / KEPT / "restored" / path, (lab / path).read_bytes())
        for path, content in found.items():
            (lab / path).parent.mkdir(parents=True, exist_ok=True)
            with replacing(lab / path) as new:
                new.write_bytes(content)
    if not edited:
        say(console, "nothing to restore: the tests and the grading rules are as they were released")
    if found:
        say(console, f"restored {some([*found])}")
    if replaced:
        say(console, f"your edited versions are saved in {lab / KEPT / 'restored'}")
    if missing := [path for path in edited if path not in found]:
        raise UsageError(f"cannot find the released version of {some(missing)}; {from_a_fresh_copy(lab)}")
