"""The command line of `tester gallery`."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

__all__ = ["register"]


def register(app: typer.Typer) -> None:
    """Adds the command to `app`."""
    app.command(
        "gallery",
        epilog="Exit codes: 0 the pages are written, or up to date (--check); 1 pages are out of date (--check); "
        "2 a usage error; 3 a harness error.",
    )(gallery_command)


def gallery_command(
    names: Annotated[
        list[str] | None, typer.Argument(metavar="NAME", help="The mutants to show.", show_default="all")
    ] = None,
    out: Annotated[
        Path | None, typer.Option(help="The folder for the pages and their saved runs.", show_default="docs/gallery")
    ] = None,
    search: Annotated[
        bool,
        typer.Option("--search", help="Search for new failing runs even where a saved run still fails; takes minutes."),
    ] = False,
    check: Annotated[bool, typer.Option("--check", help="Write nothing; report which pages differ.")] = False,
) -> None:
    """Write the pages of docs/gallery, which explain mutants.

    Each page shows a failing run of one mistake: shrunk, explained and drawn.
    docs/gallery/entries.toml lists the mistakes, and the test that catches each.

    A page is made from a saved run, NAME.json, so it is the same on every
    machine. If the saved run no longer fails, the command searches for the first
    seed that does, shrinks that run (300 runs at most), and saves it.

    After a change to the reference, run tester gallery and review the changes.

    To show another mistake: add its entry, then run tester gallery NAME.
    """
    from tester.instructor.gallery.make_gallery import make_gallery

    out_console, err_console = Console(highlight=False), Console(stderr=True, highlight=False)
    raise typer.Exit(make_gallery(out_console, err_console, names=names or [], folder=out, search=search, check=check))
