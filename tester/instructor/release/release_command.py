"""The command line of `tester release`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from tester.instructor.course_defaults import with_course_defaults

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "release",
        epilog="Exit codes: 0 released; 2 a usage error, or release.toml does not fit the project; 3 a harness error.",
    )(with_course_defaults(release_command, "git", "wheel", out="lab"))


def release_command(
    out: Annotated[
        Path, typer.Argument(help="The folder to write the tree into: empty, or not there yet.", show_default=False)
    ],
    course: Annotated[
        Path | None,
        typer.Option(
            help="The course's rules, to be given to students; docs/course.toml shows every rule.", show_default=False
        ),
    ] = None,
    force: Annotated[
        bool, typer.Option("--force", help="Replace an earlier release in OUT, if its files are unchanged.")
    ] = False,
    git: Annotated[bool, typer.Option(help="Make OUT a git repository, and commit the release there.")] = False,
    wheel: Annotated[
        Path | None,
        typer.Option(metavar="FOLDER", help="Also write the tree as a package for students.", show_default=False),
    ] = None,
) -> None:
    """Write the lab that students get, without the solution.

    Students get the lab, the graded tests and their docs, and skeletons of the
    packages that they write. A skeleton keeps signatures, messages and the code
    that is given. The remaining methods raise NotImplementedError and name their
    part. The reference, the mutants and the gallery are left out.

    tester/instructor/release/release.toml decides about every file and every
    public name. The release stops at anything that it does not mention, so
    nothing is released by accident. Before the tree is written it is checked: it
    must not contain a line of the solution, nor name what students do not have.

    With --course, students get the course's rules as course.toml, and tester
    check applies them. They also get the parts that it declares; see
    docs/extending.md.

    A test marked @pytest.mark.secret is graded but not released. Students learn
    only its name, its part and its points.

    With --wheel, students can start from one file: pip install FILE.whl, then
    tester new DIR. If OUT is an earlier release, it is packed as it is, unless
    you give --force. Never give students the project's own wheel: it has the
    solution.

    For example: tester release ../lab-2026 --git

    course.toml can hold the options; see docs/guides/instructor.md.
    Then, in its folder: tester release

    To correct it during the term: tester update ../lab-2026
    """
    from tester.instructor.release.write_release import write_release

    raise typer.Exit(write_release(Console(highlight=False), out=out, force=force, git=git, course=course, wheel=wheel))
