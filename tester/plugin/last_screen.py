"""Lays out the end of pytest's output in a terminal: one failure to begin with, and then the points.

    ===== start here: test_rejoin, seed 1 =====
    the box with the verdict and its best clue
    the sequence diagram, or as much of its end as fits
    the line that raised an exception, or else the marked statement if it fits or replaces the diagram
    the replay command

Everything before that may have scrolled away by the time the student looks.
"""

from __future__ import annotations

import math
import re
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import msgspec
import pytest
from rich.text import Text

from labrpc.virtual.untrusted_child import harmless
from tester.base.shell_words import folded
from tester.base.text import clauses, shortened, wrapped_lines
from tester.report.causes.chain import ChainLine
from tester.report.compose.code_section import code_lines
from tester.report.compose.log_lines import ESCAPES
from tester.report.compose.report import Report
from tester.report.compose.report_sections import Sections, story_lines, title_line
from tester.report.compose.short_report import verdict_box
from tester.report.omissions import STORY

_TIME = re.compile(r" {0,6}[\d…↻]")
"""Matches the first line of an event in a sequence diagram. Headings have nothing in the column of times."""
_FEWEST_ROWS = 4
_LONGEST_TEXT = 200
"""The most characters of a statement, of its values, and of the verdict in the smallest box."""


class Opening(NamedTuple):
    """The parts of a report that the last screen repeats, as they are printed.

    Attributes:
        boxes: the box with the verdict and its best clue, with less and less of the evidence.
        raised: the line that raised the verdict's exception, with its values.
        statement: the marked statement of the report's first call, if no line has raised.
        story_without_roles: the diagram for a screen that cuts its first events. The roles above the lanes are those
            before the first event, and may be false of the first event that remains.
    """

    boxes: Sequence[str] = ()
    story: str = ""
    raised: str = ""
    statement: str = ""
    story_without_roles: str = ""

    @classmethod
    def of(cls, parts: Sections, failing_line: ChainLine | None) -> Opening:
        """Renders the parts. `parts` must have the short names of the report above the last screen."""
        boxes = [parts.rendered(verdict_box(parts.of(version))) for version in _with_less_evidence(parts.report)]
        opening = cls(boxes, parts.rendered(parts.story()), story_without_roles=_story_without_roles(parts))
        if failing_line is not None:
            named_line = failing_line._replace(outcome=parts.names.in_text(failing_line.outcome))
            return opening._replace(raised=parts.rendered(_raised_lines(named_line, parts.width)))
        return opening._replace(statement=parts.rendered(_marked_statement(parts)))


def _story_without_roles(parts: Sections) -> str:
    story = parts.names.in_story(parts.report.story)
    story = msgspec.structs.replace(story, lanes=[msgspec.structs.replace(lane, standing="") for lane in story.lanes])
    return parts.rendered(parts.guarded(STORY, lambda: story_lines(story, parts.width)))


def _marked_statement(parts: Sections) -> Iterator[Text]:
    """Yields the first call's heading and its marked statement, or else its last one."""
    marked_sites = parts.report.story.marked_sites
    for call in map(parts.names.in_call, parts.report.causes.brief_chain[:1]):
        place = call.place_of(marked_sites.get(1, ""))
        line = call.lines[-1 if place is None else place]
        lone_line = line._replace(text=line.text.lstrip(), gap="", follows_omitted=False)
        yield from code_lines([call._replace(lines=(lone_line,))], parts.width, marked_sites, colour=parts.colour)


def _with_less_evidence(report: Report) -> Iterator[Report]:
    assert report.verdict is not None
    yield report
    yield replace(report, more=())
    main_fact = shortened(clauses(report.verdict.text, 0)[0], _LONGEST_TEXT)
    yield replace(report, more=(), verdict=msgspec.structs.replace(report.verdict, text=main_fact))


def _raised_lines(line: ChainLine, width: int) -> Iterator[Text]:
    yield title_line("Where it happened", harmless(line.site, _LONGEST_TEXT))
    for part in wrapped_lines(f"  {harmless(line.text.strip(), _LONGEST_TEXT)}", width):
        yield Text(part)
    if line.outcome:
        for part in wrapped_lines(f"    └ {harmless(line.outcome, _LONGEST_TEXT)}", width):
            yield Text(part, "dim")


def replay_line(command: str, columns: int | None) -> str:
    return f"replay   {folded(command, columns, indent=9) if columns else command}"


class LastScreen:
    """The block about the run called `name`, in a terminal that is `columns` wide."""

    def __init__(self, name: str, verdict: str, replay: str, opening: Opening, columns: int) -> None:
        self._title = f"start here: {name}"
        # A report that was interrupted has no box.
        bare_verdict = [line for clause in clauses(verdict) for line in wrapped_lines(clause, columns)]
        self._boxes = [_lines(box) for box in opening.boxes] or [bare_verdict]
        self._opening = opening
        self._replay = _lines(replay_line(replay, columns))
        # A word of the command cannot be folded, so the terminal may have to wrap it.
        self._replay_rows = sum(math.ceil(len(line) / columns) for line in self._replay)

    def write(self, reporter: pytest.TerminalReporter, rows_below: int) -> None:
        """Writes as much as will still be on the screen when `rows_below` more rows have followed."""
        room = shutil.get_terminal_size().lines - 1 - self._replay_rows - rows_below
        reporter.write_sep("=", self._title, bold=True)
        for line in (*self._body(room), *self._replay):
            reporter.write_line(line)

    def _body(self, room: int) -> list[str]:
        """Returns the largest box that leaves room for an explanation, and that explanation."""
        for box in self._boxes:
            if explanation := self._explanation(room - len(box)):
                return [*box, *explanation]
        return next((box for box in self._boxes if len(box) <= room), self._boxes[-1])

    def _explanation(self, room: int) -> list[str]:
        if raised := _lines(self._opening.raised):  # the diagram says little about an exception
            return [*self._diagram(room - len(raised)), *raised] if len(raised) <= room else []
        diagram = self._diagram(room)
        statement = _lines(self._opening.statement)
        return [*diagram, *statement] if len(diagram) + len(statement) <= room else diagram

    def _diagram(self, room: int) -> list[str]:
        story = _lines(self._opening.story)
        return story if len(story) <= room else _fitted(_lines(self._opening.story_without_roles), room)


def _lines(text: str) -> list[str]:
    return text.strip("\n").splitlines()


def _fitted(story: list[str], room: int) -> list[str]:
    """Returns the diagram in at most `room` lines. If it is longer, its end stays, because that is the failure."""
    if len(story) <= room:
        return story
    starts = [number for number, line in enumerate(story) if _TIME.match(ESCAPES.sub("", line))]
    if not starts:
        return []
    headings = story[: starts[0]]
    rows = room - len(headings) - 1
    # An event may take several lines, which must stay together.
    fitting = [start for start in starts if len(story) - start <= rows]
    if rows < _FEWEST_ROWS or not fitting:
        return []
    return [*headings, "      … (the report above has the earlier events)", *story[fitting[0] :]]
