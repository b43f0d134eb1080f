"""Shows a running scenario: as charts of 80 by 24 characters on a terminal, and as plain lines elsewhere."""

from __future__ import annotations

import math
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from labrpc.base.histogram import merged
from tester.base.text import shortened
from tester.load.load_statistics import LoadStatistics, throughput_of
from tester.load.recoveries import Happened, judge_recoveries

_COLUMNS = 56
_COLUMN_SECONDS = 0.25
_ROWS = 24
_RECENT_SECONDS = 2
_RECENT_FAULTS = 3
_BARS = " ▁▂▃▄▅▆▇█"
_LOOKS = {"leader": ("▆", "green"), "candidate": ("▄", "yellow"), "down": ("×", "red")}
_FOLLOWER = "─", "bright_black"

_Span = tuple[float, float]
"""The times at which a column of a chart begins and ends."""


class ServerState(NamedTuple):
    """A server's role (or a word such as "down"), its term or None if that is unknown, and its last applied index."""

    role: str
    term: int | None
    applied: int


@dataclass(frozen=True, kw_only=True)
class Moment:
    """The state of a run at `now` of its `seconds`.

    Attributes:
        details: the settings, in a few words.
        phase: what the run is doing, in a few words.
        counted_until: the time up to which `statistics` has all answers.
        roles: see `Outcome.roles`.
        backlog: the number of operations that wait for a free client.
    """

    scenario: str
    details: str
    phase: str
    seconds: float
    now: float
    counted_until: float
    servers: Sequence[ServerState]
    roles: Sequence[tuple[float, int, str, int]]
    faults: Sequence[Happened]
    statistics: LoadStatistics
    backlog: int


class Screen:
    """Shows the moments of one run. Use it in a `with` statement; the charts disappear at its end."""

    def __init__(self, console: Console) -> None:
        self._console = console
        self._live = Live(console=console, auto_refresh=False, transient=True)
        self._is_live = console.is_terminal and not console.is_dumb_terminal
        self._drawn_at = -math.inf
        self._printed_events: set[tuple[float, str]] = set()

    def __enter__(self) -> Screen:
        if self._is_live:
            self._live.start()
        return self

    def __exit__(self, *raised: object) -> None:
        self._live.stop()

    def show(self, moment: Moment) -> None:
        """Shows `moment`, unless an earlier one is still recent enough."""
        if not self._is_live:
            self._print_lines(moment)
        elif time.monotonic() >= self._drawn_at + _COLUMN_SECONDS:
            self._drawn_at = time.monotonic()
            rows = list(rows_of(moment))
            if len(rows) > min(self._console.height, _ROWS):
                rows = [row for row in rows if row]
            self._live.update(Group(*rows), refresh=True)

    def _print_lines(self, moment: Moment) -> None:
        events = [(fault.began, f"begins: {fault.text}") for fault in moment.faults]
        events += [(fault.ended, f"is over: {fault.text}") for fault in moment.faults if fault.ended]
        for at, text in sorted(set(events) - self._printed_events):
            self._console.print(Text(f"{at:6.1f} s  {text}"), soft_wrap=True)
        self._printed_events.update(events)
        if moment.now >= self._drawn_at + _RECENT_SECONDS:
            self._drawn_at = moment.now - moment.now % _RECENT_SECONDS
            roles = ", ".join(f"{number}: {server.role}" for number, server in enumerate(moment.servers))
            text = f"{moment.now:6.1f} s  {moment.phase}; {roles}; {_recent_figures(moment)}"
            self._console.print(Text(text), soft_wrap=True)


def line(*parts: str | tuple[str, str]) -> Text:
    """Joins texts, or pairs of a text and its style, into a line that is never wrapped."""
    return Text.assemble(*parts, no_wrap=True, overflow="crop")


def overview(moment: Moment) -> Iterator[Text]:
    """Yields the faults and the roles of the whole run so far, above a time axis."""
    width = moment.now / _COLUMNS
    yield from _lanes(moment, [(column * width, (column + 1) * width) for column in range(_COLUMNS)])
    yield _time_axis(0, width, every=_COLUMNS // 4)


def rows_of(moment: Moment) -> Iterator[Text]:
    """Yields the rows of the screen that a terminal shows at `moment`."""
    # The charts move by whole seconds, so that the labels of the time axis stay round.
    begin = max(math.ceil(moment.now - _COLUMNS * _COLUMN_SECONDS), 0)
    starts = (begin + column * _COLUMN_SECONDS for column in range(_COLUMNS))
    spans = [(start, start + _COLUMN_SECONDS) for start in starts if start + _COLUMN_SECONDS <= moment.now]
    answers = [moment.statistics.answers(*span) for span in spans if span[1] <= moment.counted_until]
    rates = [count / _COLUMN_SECONDS for count, _ in answers]
    top = 100 * math.ceil(max([1, *rates]) / 100)
    # Each row of the latency chart is a factor of ten, and its label is at the middle of the row.
    decades = [math.log10(1e3 * slowest) - 0.5 if slowest else 0.0 for _, slowest in answers]

    clock = f" {moment.now:.0f} of {moment.seconds:g} s ", "bold reverse cyan"
    yield line(clock, (f" {moment.scenario}", "bold"), (f"  {moment.details}, {moment.phase}", "dim"))
    yield line()
    yield from _lanes(moment, spans)
    yield from _bars("answers", [f"{top} op/s", "", "0"], [3 * rate / top for rate in rates], "cyan")
    yield from _bars("max latency", ["1 s", "100 ms", "10 ms"], decades, "magenta")
    yield _time_axis(begin, _COLUMN_SECONDS, every=8)
    yield line()
    yield line(_label(f"last {_RECENT_SECONDS} s"), (_recent_figures(moment), "bold"))
    yield line()
    yield from _recent_faults(moment)


def _label(text: str) -> tuple[str, str]:
    return f"{text:>10} ", "dim"


def _lanes(moment: Moment, spans: Sequence[_Span]) -> Iterator[Text]:
    """Yields a line with the faults, and for each server a line with its role at the end of each span."""
    periods = [(fault.began, fault.ended or math.inf) for fault in moment.faults]
    marks = "".join(
        "━" if any(began < end and begin < ended for began, ended in periods) else " " for begin, end in spans
    )
    yield line(_label("fault"), (marks.ljust(_COLUMNS), "red"), (" term applied", "dim"))
    for number, server in enumerate(moment.servers):
        changes = [(at, role) for at, node, role, _ in reversed(moment.roles) if node == number]
        roles = [next((role for at, role in changes if at <= end), "down") for _, end in spans]
        lane = [_LOOKS.get(role, _FOLLOWER) for role in roles]
        _, colour = _LOOKS.get(server.role, ("", ""))
        term = "?" if server.term is None else server.term
        figures = "" if server.role == "down" else f"{term:>5}{server.applied:8,}"
        yield line(f"{number} ", (f"{server.role:9}", colour), *lane, " " * (_COLUMNS - len(lane)), figures)


def _bars(title: str, labels: Sequence[str], heights: Sequence[float], colour: str) -> Iterator[Text]:
    """Yields a bar chart with one row for each of `labels`, from the top. `heights` are measured in rows."""
    yield line()
    for label, floor in zip(labels, reversed(range(len(labels))), strict=True):
        fills = (min(max(height - floor, 0), 1) for height in heights)
        bars = "".join(_BARS[math.ceil((len(_BARS) - 1) * fill)] for fill in fills)
        yield line(_label(label), (f"{bars:{_COLUMNS}} {title if label == labels[0] else ''}", colour))


def _time_axis(begin: float, width: float, *, every: int) -> Text:
    labels = (f"{round(begin + column * width, 1):g} s".ljust(every) for column in range(0, _COLUMNS + 1, every))
    return line(_label(""), ("".join(labels).rstrip(), "dim"))


def _recent_figures(moment: Moment) -> str:
    until = int(moment.counted_until)
    seconds = moment.statistics.between(max(until - _RECENT_SECONDS, 0), until)
    times = merged(second.times for second in seconds)
    figures = [f"{throughput_of(seconds):,.0f} op/s"]
    if times.count:
        figures += f"p50 {1e3 * times.percentile(50):,.0f} ms", f"slowest {1e3 * times.largest:,.0f} ms"
    if failed := sum(second.failed for second in moment.statistics.seconds):
        figures.append(f"{failed:,} failed so far")
    if moment.backlog:
        figures.append(f"backlog {moment.backlog:,}")
    return ", ".join(figures)


def _recent_faults(moment: Moment) -> Iterator[Text]:
    """Yields the latest faults with their recoveries. A fault that goes on is judged as if it ended now."""
    faults = moment.faults[-_RECENT_FAULTS:]
    copies = [replace(fault, harmed=fault.harmed or moment.now, ended=fault.ended or moment.now) for fault in faults]
    judge_recoveries(copies, moment.statistics, moment.counted_until, math.inf)
    for fault, copy in reversed(list(zip(faults, copies, strict=True))):
        recovery = "" if copy.recovery is None else copy.recovery_text
        if recovery and copy.is_felt:
            recovery = f"first answer after {recovery}"
        words = f"{fault.began:8.1f} s {shortened(fault.text, 41):42}"
        yield line((words, "dim" if fault.ended else "red"), recovery)
