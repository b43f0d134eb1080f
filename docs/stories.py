"""Writes generated parts of the pages in docs: the output of runs that they tell.

    python docs/stories.py              write all pages (make stories)
    python docs/stories.py --check      exit with 1 if a page is out of date
    python docs/stories.py --search     for a story whose run now passes: find a new seed, and print it for stories.toml

stories.toml defines each story. A page marks the place of a part with two comments:

    <!-- story: NAME/BLOCK -->  ...  <!-- end -->

The text around a block is written by hand: read it again after runs have changed. A test checks that each time that it
names, such as `0.123`, is in a block of its page.
"""

from __future__ import annotations

import argparse
import math
import os
import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Literal
from unittest import mock

from labrpc.errors import UsageError
from tester.clusters.run import Options, Run
from tester.engine.attempt import Attempt
from tester.engine.shrinking.delta_debugging import parse_budget
from tester.engine.shrinking.run import shrink_run
from tester.instructor.release.handouts import story_runs
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_sections import story_lines
from tester.report.compose.second_run import second_run
from tester.report.compose.short_report import short_report
from tester.report.drawings.sequence_diagram import listing_lines
from tester.report.story.listing import listing_of
from tests.tools.terminal_svg import svg

DOCS = Path(__file__).parent
ROOT = DOCS.parent

WIDTH = 100
"""Width in characters of the terminal output that the pages show."""

_PICTURE_WIDTH = 80
"""A picture is scaled to the width of the paper, so fewer characters make its text larger."""

SEEDS = 60
"""How many seeds `--search` tries."""

_PLACE = re.compile(r"(<!-- story: ([\w./-]+) -->\n).*?(<!-- end -->)", re.DOTALL)
_GAP = "…"
_TIME = re.compile(r" *(\d+\.\d{3}) ")
_NO_TIME = " " * 8
"""Begins the later lines of a wrapped row of a diagram, which leave the column of times empty."""


@dataclass(frozen=True)
class Block:
    """The part of a command's output that a page shows.

    Attributes:
        name: says what is shown, and names the block's place in the page. "report" is what pytest prints, and "shrunk"
            is what it prints with --shrink, which must be a story's last block. "picture" is the report's sequence
            diagram in colour. "timeline" is the output of `tester timeline --full`.
        sections: the titles of the report's sections that are shown. The code is never one of them, because it quotes
            the reference.
        start, end: leave out the rows of a diagram that are earlier or later, in seconds.
        without: leaves out the rows that match this pattern.
    """

    name: Literal["report", "shrunk", "picture", "timeline"]
    sections: Sequence[str] = ("What happened",)
    start: float = 0
    end: float = math.inf
    without: str = ""

    def excerpt(self, lines: Iterable[str]) -> Iterator[str]:
        """Yields the rows of `lines`, with a gap in place of each that is left out."""
        is_in_period = True
        for row in _whole_rows(lines):
            # A row without a time, such as a fold, belongs to the row before it.
            if time := _TIME.match(row):
                is_in_period = self.start <= float(time[1]) <= self.end
            is_unwanted = self.without and re.search(self.without, row)
            yield row if is_in_period and not is_unwanted else _GAP


@dataclass(frozen=True)
class Story(story_runs.Story):
    """A failing run, with the `blocks` of its output that pages show."""

    blocks: Sequence[Block] = field(default_factory=list)


def load_stories() -> list[Story]:
    """The stories of stories.toml.

    Raises:
        TypeError: a field is missing or unknown.
    """
    tables = story_runs.story_tables()
    return [Story(**{**table, "blocks": [Block(**block) for block in table["blocks"]]}) for table in tables]


# ------------------------------------------------------------------ runs


def _report_of(ended: Attempt) -> Report:
    """Returns the report that pytest makes. Its diagram depends on a second run, which records the code."""
    second = second_run(ended)
    evidence = Evidence(ended.run, ended.error, ended.test.name, recorder=second.recorder)
    return Report.of(evidence, races=second.races, checks_history=False)


def told(story: Story) -> dict[str, str]:
    """Returns the Markdown of each block by its name, and the text of each picture by its file.

    Raises:
        UsageError: the run does not fail as the story tells, or its report lacks a section that a block shows.
    """
    made = {}
    with story.failing() as ended:
        report = _report_of(ended)
        for block in story.blocks:
            match block.name:
                case "report":
                    box, sections = _sections(report, block)
                    text = _console(_pytest(story), [_GAP, *box, *sections, _GAP])
                case "shrunk":
                    _, sections = _sections(_shrunk_report(ended), block)
                    text = _console(f"{_pytest(story)} --shrink", [_GAP, *sections, _GAP])
                case "timeline":
                    text = _timeline(report, block)
                case "picture":
                    file = f"{story.name}-picture.svg"
                    title = f"Timeline of {story.test}, seed {story.seed}"
                    lines = story_lines(report.story, _PICTURE_WIDTH)
                    made[f"handouts/{file}"] = svg(lines, width=_PICTURE_WIDTH, title=title)
                    text = f"![{title}]({file})\n"
            made[f"{story.name}/{block.name}"] = text
    return made


def _pytest(story: Story) -> str:
    solution = f" --solution docs/handouts/programs/{story.name}" if story.is_program else ""
    return f"pytest {story.graded_test().file}::{story.test}{solution} --seed {story.seed}"


def _sections(report: Report, block: Block) -> tuple[list[str], list[str]]:
    """Returns the rows of the report's box, and those of the sections that `block` shows."""
    with mock.patch.dict(os.environ, COLUMNS=str(WIDTH)):
        opening, *sections = short_report(report, place="").split("\n\n")
    box, corner, remarks = opening.partition("╯")
    for title in block.sections:
        if not any(section.startswith(title) for section in sections):
            raise UsageError(f"the report of {report.test} with seed {report.seed} has no section {title!r}")
    rows = [_GAP] if remarks else []
    for section in sections:
        is_shown = section.startswith(tuple(block.sections))
        rows += ["", *block.excerpt(section.splitlines())] if is_shown else [_GAP]
    return list(block.excerpt((box + corner).splitlines())), rows


def _whole_rows(lines: Iterable[str]) -> list[str]:
    """Joins the lines of each wrapped row, so that an excerpt has either all of them or none."""
    rows: list[str] = []
    for line in lines:
        if rows and line.startswith(_NO_TIME):
            rows[-1] += f"\n{line.rstrip()}"
        else:
            rows.append(line.rstrip())
    return rows


def _shrunk_report(ended: Attempt) -> Report:
    shrunk = shrink_run(ended, budget=parse_budget("300runs"))
    return Report.of(Evidence(ended.run, shrunk.error, ended.test.name), shrunk_from=shrunk.before)


def _timeline(report: Report, block: Block) -> str:
    assert report.trace is not None
    start, end = round(block.start * 1e9), round(block.end * 1e9)
    listing = listing_of(report.trace, full=True, start=start, end=end, verdict=report.verdict)
    rows = block.excerpt(line.plain for line in listing_lines(listing, WIDTH))
    return _console(f"tester timeline --from {block.start:g} --to {block.end:g} --full", [_GAP, *rows])


def _console(command: str, lines: Sequence[str]) -> str:
    """Returns a block of Markdown. A gap stands for the gaps and blank lines that follow it too."""
    shown: list[str] = []
    for line in lines:
        if line not in (_GAP, "") or shown[-1:] != [_GAP]:
            shown.append(line)
    return "\n".join(["```console", f"$ {command}", *shown, "```", ""])


# ------------------------------------------------------------------ pages


def made_files() -> dict[Path, str]:
    """File -> its text, as the code makes it today: all pages with places, and pictures.

    Raises:
        UsageError: a story's run fails no more, a page has no place for a block, or a place has no block.
    """
    made: dict[str, str] = {}
    for story in load_stories():
        made |= told(story)
    files = {DOCS / name: text for name, text in made.items() if name.endswith(".svg")}
    wanted = made.keys() - {name for name in made if name.endswith(".svg")}
    for page in sorted(DOCS.rglob("*.md")):
        text = page.read_text(encoding="utf-8")
        places = {name for _, name, _ in _PLACE.findall(text)}
        unknown = places - made.keys()
        if unknown:
            raise UsageError(
                f"{page.relative_to(ROOT)} has a place for {', '.join(sorted(unknown))}, which is in no story"
            )
        wanted -= places
        if places:
            files[page] = _PLACE.sub(lambda place: _filled(place, made), text)
    if wanted:
        raise UsageError(f"no page has a place for {', '.join(sorted(wanted))}")
    return files


def _filled(place: re.Match[str], made: Mapping[str, str]) -> str:
    begin, name, end = place.groups()
    return begin + made[name] + end


def _search() -> None:
    for story in load_stories():
        for seed in [story.seed, *range(1, SEEDS + 1)]:
            with TemporaryDirectory() as folder:
                run = Run(seed, Options(solution=story.plant(Path(folder))))
                error = story.graded_test().attempt(run)
                run.close()
            if story.is_told_by(error):
                print(f"{story.name}: seed {seed}{'' if seed == story.seed else ', which is new'}")
                break
        else:
            print(f"{story.name}: no seed up to {SEEDS} breaks the rule {story.rule}")


def main() -> int:
    """Returns the exit code: 0 if all pages are written or, with --check, up to date."""
    parser = argparse.ArgumentParser(description="Write what tools print into the pages of docs.")
    parser.add_argument("--check", action="store_true", help="compare only")
    parser.add_argument("--search", action="store_true", help="look for seeds only")
    options = parser.parse_args()
    if options.search:
        _search()
        return 0
    changed = 0
    for file, text in made_files().items():
        if not file.exists() or file.read_text(encoding="utf-8") != text:
            changed += 1
            print(f"{file.relative_to(ROOT)} {'is not what its runs show today' if options.check else 'is written'}")
            if not options.check:
                file.write_text(text, encoding="utf-8")
    return 1 if options.check and changed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except UsageError as mistake:
        sys.exit(f"error: {mistake}")
