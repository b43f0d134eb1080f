"""The command line of `tester handouts`."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.material import place_of, reference_root
from tester.course.commands import say, warn
from tester.course.settings.course_file import NO_COURSE, Course
from tester.course.settings.instructor_table import PAPERS
from tester.course.settings.runs_sentence import runs_sentence
from tester.course.update.marker import marker_in
from tester.course.update.student_tree import last_marker
from tester.instructor.course_folder.course_defaults import with_course_defaults
from tester.instructor.release.build_release import unpacked_release
from tester.instructor.release.course_pages import course_pages
from tester.instructor.release.folder_changes import changes_in
from tester.instructor.release.handout_headers import HANDOUTS, announced_rules, handout_of
from tester.instructor.release.handouts.output_folder import (
    SEARCH_INDEX,
    check_folders_owner,
    earlier_files,
    write_files,
)
from tester.instructor.release.handouts.pages import Pages, name_of, place_on_site
from tester.instructor.release.handouts.pdf_files import pdf_files, weasy_printer
from tester.instructor.release.handouts.website import WebPage, told_runs, web_pages
from tester.instructor.release.own_files import check_own_files, list_own_files
from tester.instructor.release.page_checks import leaks_in_pages
from tester.instructor.release.private_texts import ANSWERS, PrivateTexts
from tester.instructor.release.release_rules import Manifest, load_manifest
from tester.instructor.release.schedule import schedule_of
from tester.instructor.release.solution_lines import stop_if_wrong
from tester.instructor.release.students_tree import course_warnings
from tester.parts import PARTS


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

    The website has the same pages as the lab that tester release writes, a
    search, and the runs that the handouts tell. It starts at index.html. There is
    a PDF file for the handout of each part in your course, and all.pdf contains
    all of them. The command lists the files of yours that are on the website, so
    read that list before you publish the folder.
    docs/teaching/handouts.md explains how to add your own words. The command also
    tells you where the answers to the handouts' questions are installed.

    In a folder with a course.toml, OUT is the folder handouts by default. For
    example:

      tester handouts --paper letter
    """
    if paper.lower() not in PAPERS:
        raise UsageError(f"--paper {paper} is not a known size of paper; use {' or '.join(PAPERS)}")
    earlier = earlier_files(out)
    build_site = _site_builder()
    printer = weasy_printer() if pdf else None
    console, root = Console(highlight=False), reference_root().resolve()
    warn(console, *check_folders_owner(course, out))
    lab = course.instructor.place("lab")
    tree = unpacked_release(root, course, last_marker(lab) if lab and marker_in(lab) else None).files
    warn(console, *course_warnings(course, tree))
    rules = announced_rules(course, [] if course.path else [*PARTS])
    manifest = load_manifest(root)
    own_pages = {path: content for path, content in course_pages(manifest, course).items() if path in tree}
    attachments = [path for path in own_pages if not path.endswith(".md")]
    pages = Pages(tree, rules.name, paper.lower(), attachments, schedule_of(course))
    _check_names(pages.files)
    printed = _handouts_of(rules.parts, pages.files) if printer else []
    runs = told_runs(pages)
    warn(console, *runs.warnings)
    # A published solution stays on its own page, so that the rest of the website can be checked without exceptions.
    page_by_name = web_pages(pages, printed, runs, unsearched=course.instructor.published_files)
    files = build_site(rules.name or "raftlab", page_by_name) | runs.files
    _check_site(manifest, course, pages, files)
    files |= {place_on_site(path): tree[path] for path in attachments}
    if printer:
        files |= pdf_files(pages, printed, printer)
    changes = changes_in(out, ignored=[*files, *(file.relative_to(out).as_posix() for file in earlier)])
    check_own_files(manifest, course, tree, changes.added)
    write_files(course, out, files, earlier)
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


def _site_builder() -> Callable[[str, Mapping[str, WebPage]], dict[str, bytes]]:
    """Returns `built_site`. Raises `UsageError` if Sphinx or furo is not installed."""
    try:
        import furo  # noqa: F401  (only Sphinx uses it, much later)

        from tester.instructor.release.handouts.sphinx_site import built_site
    except ImportError:
        raise UsageError(
            "the website needs raftlab's extra `docs`; install raftlab again with that extra, as in "
            '`pip install "PATH[docs]"`'
        ) from None
    return built_site


def _check_site(manifest: Manifest, course: Course, pages: Pages, site: Mapping[str, bytes]) -> None:
    """Raises `UsageError` if the website has private text, apart from the pages that the course publishes."""
    published = {f"{name_of(path)}.html" for path in course.instructor.published_files if path in pages.files}
    files = {path: content for path, content in site.items() if path not in published}
    # The lab's Markdown files were searched already. But markup such as `**` can split a line of code there, which
    # the rendered page shows in one piece, so the pages are searched too.
    errors = [*leaks_in_pages(manifest.root, files).values()]
    private = PrivateTexts(manifest, course, pages.tree)
    own_pages = {f"{name_of(path)}.html" for path in course_pages(manifest, course) if path in pages.files}
    for path in sorted({SEARCH_INDEX, *own_pages} - published):
        errors += [passage.message for passage in private.passages_in(path, {path: files[path].decode()})]
    stop_if_wrong([*dict.fromkeys(errors)], "nothing was printed, since students must not see these lines")


def _check_names(pages: Iterable[str]) -> None:
    page_by_name = {"index": "the front page", "all": "all.pdf", "search": "the search"}
    for page in pages:
        namesake = page_by_name.setdefault(name_of(page), page)
        if namesake != page:
            raise UsageError(f"{page} and {namesake} would have the same name on the website; rename your page")


def _handouts_of(parts: Iterable[str], files: Iterable[str]) -> list[str]:
    """Returns the handouts of `parts`, and those that belong to no part."""
    wanted = {"", "0", *parts}
    return [file for file in files if file.startswith(f"{HANDOUTS}/") and handout_of(file) in wanted]
