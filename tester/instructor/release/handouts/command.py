"""The command line of `tester handouts`."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Annotated
from urllib.parse import quote

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.material import place_of, reference_root
from tester.course.commands import on_os_error, say, warn
from tester.course.settings.course_file import NO_COURSE, Course
from tester.course.settings.instructor_table import PAPERS
from tester.course.settings.runs_sentence import runs_sentence
from tester.course.update.marker import marker_in
from tester.course.update.student_tree import last_marker
from tester.instructor.course_folder.course_defaults import with_course_defaults
from tester.instructor.course_folder.course_stamp import Stamp, check_owner, stamp_of
from tester.instructor.release.build_release import unpacked_release
from tester.instructor.release.course_pages import course_pages
from tester.instructor.release.folder_changes import changes_in
from tester.instructor.release.handout_headers import HANDOUTS, announced_rules, handout_of
from tester.instructor.release.handouts.pages import ATTACHMENTS, GENERATOR, Pages, name_of, place_on_site
from tester.instructor.release.handouts.pdf_files import pdf_files, weasy_printer
from tester.instructor.release.own_files import check_own_files, list_own_files
from tester.instructor.release.page_checks import leaks_in_pages
from tester.instructor.release.private_texts import ANSWERS
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.schedule import schedule_of
from tester.instructor.release.solution_lines import stop_if_wrong
from tester.instructor.release.students_tree import course_warnings
from tester.parts import PARTS

_STAMP = '<meta name="course" content="{} {}">'


def register(app: typer.Typer) -> None:
    epilog = "Exit codes: 0 if the handouts were written, 2 for a usage error, and 3 for an internal error of raftlab."
    app.command("handouts", epilog=epilog)(with_course_defaults(handouts_command, "paper", out="handouts"))


def handouts_command(
    out: Annotated[Path, typer.Argument(help="The folder for the website and the PDF files.", show_default=False)],
    course: Annotated[
        Course,
        typer.Option(
            help="Your course's settings file, course.toml. The handouts then show its deadlines, points and notices.",
            show_default=False,
        ),
    ] = NO_COURSE,
    paper: Annotated[str, typer.Option(help="The size of the paper.", metavar="|".join(PAPERS))] = "a4",
    pdf: Annotated[bool, typer.Option(help="Write the PDF files as well as the website.")] = True,
) -> None:
    """Print your course's handouts as PDF files and a website.

    The website has the same pages as the lab that tester release writes, and
    starts at index.html. There is a PDF file for the handout of each part in your
    course, and all.pdf contains all of them. The command lists the files of yours
    that are on the website, so read that list before you publish the folder.
    docs/teaching/handouts.md explains how to add your own words. The command also
    tells you where the answers to the handouts' questions are installed.

    In a folder with a course.toml, OUT is the folder handouts by default. For
    example:

      tester handouts --paper letter
    """
    if paper.lower() not in PAPERS:
        raise UsageError(f"--paper {paper} is not a known size of paper; use {' or '.join(PAPERS)}")
    earlier = _earlier_files(out)
    printer = weasy_printer() if pdf else None
    console, root = Console(highlight=False), reference_root().resolve()
    warn(console, *_check_owner(course, out))
    lab = course.instructor.place("lab")
    tree = unpacked_release(root, course, last_marker(lab) if lab and marker_in(lab) else None).files
    warn(console, *course_warnings(course, tree))
    rules = announced_rules(course, [] if course.path else [*PARTS])
    manifest = load_manifest(root)
    own_pages = {path: content for path, content in course_pages(manifest, course).items() if path in tree}
    attachments = [path for path in own_pages if not path.endswith(".md")]
    pages = Pages(tree, rules.name, paper.lower(), attachments, schedule_of(course))
    printed = _handouts_of(rules.parts, pages.files) if printer else []
    files = _checked_site(root, course, pages, printed)
    if printer:
        files |= pdf_files(pages, printed, printer)
    changes = changes_in(out, ignored=[*files, *(file.relative_to(out).as_posix() for file in earlier)])
    check_own_files(manifest, course, tree, changes.added)
    _write(out, files, earlier)
    list_own_files(console, course, own_pages, changes)
    say(console, runs_sentence(rules, course))
    say(
        console,
        f"{out / 'index.html'}: a website with {len(pages.files)} pages; checked: raftlab's pages contain no line "
        "of the solution",
    )
    if printer:
        say(console, f"{out / 'all.pdf'}: {len(printed)} handouts, each of which also has a PDF file of its own")
    say(console, f"{place_of(root, ANSWERS)}: the answers to the handouts' questions, for you and your assistants")


def _checked_site(root: Path, course: Course, pages: Pages, printed: list[str]) -> dict[str, bytes]:
    """Returns the website's files by path. Raises `UsageError` if a page reveals the solution, or its name is taken."""
    _check_names(pages.files)
    site = pages.site(printed)
    if course.path is not None:
        stamp = _STAMP.format(*stamp_of(course.path, course))
        site["index.html"] = site["index.html"].replace(GENERATOR, GENERATOR + stamp)
    files = {name: page.encode() for name, page in site.items()}
    published = {f"{name_of(path)}.html" for path in course.instructor.published_files}
    # The lab's Markdown files were searched for solution lines already. But markup such as `**` can split a line of
    # code there, which the rendered page shows in one piece, so the pages are searched too.
    errors = [error for name, error in leaks_in_pages(root, files).items() if name not in published]
    stop_if_wrong(errors, "nothing was printed, since students must not see these lines")
    return files | {place_on_site(path): pages.tree[path] for path in pages.attachments}


def _check_names(pages: Iterable[str]) -> None:
    page_by_name = {"index": "the front page", "all": "all.pdf"}
    for page in pages:
        namesake = page_by_name.setdefault(name_of(page), page)
        if namesake != page:
            raise UsageError(f"{page} and {namesake} would have the same name on the website; rename your page")


def _check_owner(course: Course, out: Path) -> list[str]:
    """Raises `UsageError` if `out` has the handouts of another course file. Returns warnings."""
    stamp = re.search(_STAMP.format(r"(\w+)", r"(\w+)"), _front_page(out))
    return check_owner(course, Stamp(*stamp.groups()), f"the handouts in {out}", "handouts") if stamp else []


def _front_page(out: Path) -> str:
    with on_os_error(f"{out} cannot be read"):
        return (out / "index.html").read_text("utf-8", "replace") if (out / "index.html").exists() else ""


def _handouts_of(parts: Iterable[str], files: Iterable[str]) -> list[str]:
    """Returns the handouts of `parts`, and those that belong to no part."""
    wanted = {"", "0", *parts}
    return [file for file in files if file.startswith(f"{HANDOUTS}/") and handout_of(file) in wanted]


def _earlier_files(out: Path) -> list[Path]:
    """Returns the files that this command has written into `out` before, which are those that its front page lists.

    Raises:
        UsageError: `out` is a file, or has pages of another origin, as a results folder does.
    """
    if out.exists() and not out.is_dir():
        raise UsageError(f"{out} is a file; name a folder")
    with on_os_error(f"{out} cannot be read"):
        found = [*out.glob("*.html"), *out.glob("*.pdf")]
        attachments = [*out.glob(f"{ATTACHMENTS}/**/*")]
    front = _front_page(out)
    if found and GENERATOR not in front:
        raise UsageError(f"{out} has web pages or PDF files that might be overwritten; name another folder")
    return [file for file in (*found, *attachments) if f'href="{quote(file.relative_to(out).as_posix())}"' in front]


def _write(out: Path, files: Mapping[str, bytes], earlier: Iterable[Path]) -> None:
    with on_os_error(f"the handouts cannot be written into {out}"):
        out.mkdir(parents=True, exist_ok=True)
        for file in earlier:  # one that is no longer printed would keep its old deadline
            file.unlink()
        for name, content in files.items():
            (out / name).parent.mkdir(parents=True, exist_ok=True)
            (out / name).write_bytes(content)
