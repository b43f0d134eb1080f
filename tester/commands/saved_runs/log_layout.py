"""Lays out the lines of `tester logs` in the terminal: as a list, or with a column for each server.

Colours only repeat what the text says. A server and a topic have the same colour in every run.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator, Sequence

from rich.cells import cell_len, set_cell_size
from rich.console import Console
from rich.text import Text

from labrpc.base.host_names import host_title, is_clerk
from tester.report.compose.log_lines import ESCAPES, LogLine, Survey

_LEAST_WIDTH_WITH_TOPICS = 60
"""In a narrower terminal, the list has no column for topics. Each topic then precedes its text."""

_LEAST_WIDTH_SIDE_BY_SIDE = 80
_LEAST_COLUMN = 9
_WIDEST_TOPIC = 18


def choose_layout(
    out: Console, err: Console, survey: Survey, servers: Sequence[str], columns: bool
) -> LogList | LogColumns:
    """Returns the column layout if `columns` is set and `out` has room for it, and otherwise the list layout.

    Args:
        err: gets a note if there is no room for the columns.
        servers: the hosts to show. If it is empty, all are shown.
    """
    paint = _Paint(out)
    if columns:
        wanted = [host for host in survey.hosts if host in servers or not servers]
        wanted = [host for host in wanted if host in survey.speakers or not is_clerk(host)]
        layout = LogColumns(survey, paint, wanted, out.width)
        if out.width >= _LEAST_WIDTH_SIDE_BY_SIDE and layout.column >= _LEAST_COLUMN:
            return layout
        enough = out.width >= _LEAST_WIDTH_SIDE_BY_SIDE
        hint = "choose some with --server" if enough else f"{_LEAST_WIDTH_SIDE_BY_SIDE} are needed"
        text = (
            f"the terminal's {out.width} columns are too few for {len(wanted)} hosts side by side ({hint}); showing a "
            "list"
        )
        err.print(Text(text, style="dim"), soft_wrap=True)
    return LogList(survey, paint, out.width if out.is_terminal else None)


class _Paint:
    _PALETTE = (36, 33, 35, 32, 94, 96, 93, 95, 92, 34)

    def __init__(self, console: Console) -> None:
        self._is_on = console.is_terminal and not console.no_color and console.color_system is not None

    def __call__(self, text: str, code: int | str) -> str:
        return f"\x1b[{code}m{text}\x1b[0m" if self._is_on and text else text

    def server(self, text: str, host: str) -> str:
        return self(text, f"1;{self._PALETTE[int(host) % 10 if host.isdecimal() else _colour_index(host)]}")

    def label(self, text: str, line: LogLine) -> str:
        if line.kind == "print":
            return self(text, 2)
        return self(text, "1;31" if line.kind == "report" else self._PALETTE[_colour_index(line.topic)])

    def text(self, text: str, line: LogLine, *, labelled: bool) -> str:
        """Colours `text`, which is all or part of the text of `line`.

        Args:
            labelled: whether `text` begins with the line's prefix, which may be cut off.
        """
        if line.kind == "report":
            return self(text, "1;31")
        if not labelled:
            return text
        size = min(len(text), len(line.prefix))
        return self.label(text[:size], line) + text[size:]


def _colour_index(name: str) -> int:
    return zlib.crc32(name.encode("utf-8", "replace")) % 10


class LogList:
    """The layout as a single list. Each row has the time, the host, the topic and the text.

    Args:
        width: the terminal's width, at which texts are wrapped. With None, they are not wrapped.
    """

    def __init__(self, survey: Survey, paint: _Paint, width: int | None) -> None:
        self._paint = paint
        self._width = width
        self._time_width = _time_width(survey)
        self._host_width = max(2, *map(len, survey.hosts), 0)
        is_narrow = width is not None and width < _LEAST_WIDTH_WITH_TOPICS
        self._topic_width = 0 if is_narrow else min(survey.widest, _WIDEST_TOPIC)
        """The width of the topics' column. If it is 0, there is no such column, and the topic precedes the text."""

    def header(self) -> str:
        if self._width is None:
            return ""
        topic = f"{'topic':{self._topic_width}}  " if self._topic_width else ""
        return self._paint(f"{'time':>{self._time_width}}  {'on':{self._host_width}}  {topic}text", 2)

    def rows(self, line: LogLine) -> Iterator[str]:
        """Yields the rows that show `line`. There are several if its text has to be wrapped."""
        time_cell = self._paint(_time(line.at, self._time_width), 2)
        host_cell = self._paint.server(f"{line.host:{self._host_width}}", line.host)
        margin = f"{time_cell}  {host_cell}  "
        margin_width = self._time_width + 2 + self._host_width + 2
        has_topic_column = self._topic_width > 0
        if has_topic_column:
            margin += f"{self._topic_cell(line)}  "
            margin_width += self._topic_width + 2
            text = line.text
        else:
            text = f"{line.prefix} {line.text}"
        first_part, *later_parts = [text] if self._width is None else _wrapped(text, self._width - margin_width)
        yield margin + self._paint.text(first_part, line, labelled=not has_topic_column)
        for part in later_parts:
            yield " " * margin_width + self._paint.text(part, line, labelled=False)

    def _topic_cell(self, line: LogLine) -> str:
        """Pads the topic of `line` to the width of its column. A longer topic is cut off only in a terminal."""
        label = line.label if self._width is None else _clipped(line.label, self._topic_width)
        padding = " " * max(self._topic_width - cell_len(label), 0)
        return self._paint.label(label, line) + padding


class LogColumns:
    """The layout with a column for each host. Time runs downwards."""

    def __init__(self, survey: Survey, paint: _Paint, hosts: Sequence[str], width: int) -> None:
        self._paint = paint
        self._hosts = hosts
        self._time_width = _time_width(survey)
        self._width = width
        self.column = (width - self._time_width) // max(1, len(hosts)) - 3

    def header(self) -> str:
        names = [_clipped(host_title(host), self.column) for host in self._hosts]
        return self._row(
            self._paint(f"{'time':>{self._time_width}}", 2), map(self._paint.server, names, self._hosts, strict=False)
        )

    def rows(self, line: LogLine) -> Iterator[str]:
        """Yields the rows that show `line`. There are several if its text has to be wrapped."""
        time_cell = self._paint(_time(line.at, self._time_width), 2)
        has_prefix = line.kind != "print"
        text = f"{line.prefix} {line.text}" if has_prefix else line.text
        if not line.host:  # a line about the run as a whole goes across all columns
            first_part, *later_parts = _wrapped(text, self._width - self._time_width - 2)
            yield f"{time_cell}  {self._paint.text(first_part, line, labelled=True)}"
            for part in later_parts:
                yield f"{' ' * self._time_width}  {self._paint.text(part, line, labelled=False)}"
            return
        first_part, *later_parts = _wrapped(text, self.column)
        yield self._row_of_host(time_cell, line.host, self._paint.text(first_part, line, labelled=has_prefix))
        for part in later_parts:
            yield self._row_of_host(" " * self._time_width, line.host, self._paint.text(part, line, labelled=False))

    def _row_of_host(self, time_cell: str, host: str, text: str) -> str:
        """Returns a row that has `text` in the column of `host`, and nothing in the other columns."""
        return self._row(time_cell, (text if column_host == host else "" for column_host in self._hosts))

    def _row(self, time: str, cells: Iterable[str]) -> str:
        bar = self._paint("│", 2)
        return time + "".join(f" {bar} {cell}{' ' * (self.column - _width(cell))}" for cell in cells)


def _time_width(survey: Survey) -> int:
    return max(8, len(_time(survey.last, 0)))


def _time(at: int, width: int) -> str:
    return f"{at / 1e9:>{width}.4f}"


def _width(text: str) -> int:
    return cell_len(ESCAPES.sub("", text))


def _clipped(text: str, width: int) -> str:
    return text if cell_len(text) <= width else f"{set_cell_size(text, width - 1).rstrip()}…"


def _wrapped(text: str, width: int) -> list[str]:
    """Wraps `text` into lines of at most `width` columns, at spaces where possible."""
    width = max(width, 2)
    lines = []
    while cell_len(text) > width:
        fits = len(text) if text.isascii() else next(n for n in range(len(text)) if cell_len(text[: n + 1]) > width)
        fits = min(fits, width)
        blank = text.rfind(" ", 0, fits + 1)
        cut = blank if blank > 0 and text[:blank].strip() else fits
        lines.append(text[:cut].rstrip())
        text = text[cut:].lstrip(" ")
    return [*lines, text]
