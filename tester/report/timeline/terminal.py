"""Draws a run's timeline in the terminal: one line an event, with a lane for each server and one for all clients.

       time   0     1     2    clients
     0.3181   C1    F0    F0           0 starts an election for term 1
     0.3193   C1◄───F1    F0           1 votes for 0, term 1
   ┏ 0.4840   L1a   F1b   F1b   1…     == partition 0 | 1 2
   ┃ 0.5120   L1a   F1b   F1b   c3     put('x', '1', 0) …

A lane shows the server's role (F follower, C candidate, L leader, - down) and term, or ? if the term is unknown. Both
come from messages; see `RoleSpan`. A mark may follow: x for cut off from all others, z for paused, and a, b, … for the
sides of a partition. The clients' lane names the client that acts, or else says how many clients wait. The bracket on
the left shows how long a fault of the whole network lasts. Colours only repeat what the text says.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from copy import copy
from itertools import accumulate

from rich.text import Span, Text

from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import Verdict
from tester.base.text import shortened
from tester.judge.linearizability import time_of_failure
from tester.judge.trace.run_elements import RAFT, STORE, Band, RoleSpan, RunTrace
from tester.report.causes.event_rows import DETAIL, Row, rows_of
from tester.report.causes.row_selection import (
    Gap,
    between,
    merged,
    names,
    near,
    quieten_groups,
    quieten_raft,
    rows_of_events,
    single_out,
)

__all__ = ["LEGEND", "legend", "lines", "lines_of_events"]

LEGEND = "role (Follower, Candidate, Leader, - down) and term, as messages show"

_MARKS = {
    "*": "* part of the verdict",
    "x": "x disconnected",
    "z": "z paused",
    "a": "a, b sides of the partition",
    "✕": "✕ lost",
    "┃": "┃ network fault",
    "…": "1… a client waits",
    "report": "! the tester's finding",
}
"""The explanation of each mark. It is printed below every timeline that has the mark."""

_MOST_LINES = 58
_LEAST_ROWS = 2
_LAST_ROWS = 4
_MOST_TEXT = 160
"""Longer phrases are cut off. The report shows printed lines in full below the timeline."""

_LEAST_PHRASE = 26
"""If the lanes would leave fewer characters than this for a phrase, they are not drawn."""

_ROLE_STYLE = {"F": "cyan", "C": "yellow", "L": "green", "-": "dim"}
_SIDES = "abcdefgh"
_BRACKETS = 3


def legend(trace: RunTrace) -> str:
    return LEGEND if trace.has_raft else "a lane for each server (· up, - down)"


def lines(
    trace: RunTrace,
    *,
    width: int,
    full: bool = False,
    start: int | None = None,
    end: int | None = None,
    hosts: Collection[str] = (),
    verdict: Verdict | None = None,
    marked: Collection[int] = (),
    kept: Collection[int] = (),
    focus: int | None = None,
    most_lines: int = _MOST_LINES,
) -> Iterator[Text]:
    """Yields the lines of the timeline.

    Without `full`, `start` and `end`, it shows the rows that matter near the failure, in at most `most_lines`.

    Args:
        width: the terminal's width, in characters.
        full: also show heartbeats, replies, saves, lost messages, and the test's calls that only read state.
        start, end: ns; show everything between them.
        hosts: show only what these hosts did, what was sent to them, and faults.
        verdict: a row is marked with * if it is about the verdict's events, hosts, term or index.
        marked: more events to mark, by their numbers in the journal.
        kept: events that are shown however little room there is, but not marked.
        focus: the time of the failure in ns. By default it is the return of the operation that `verdict` blames, or
            the end of the run if it blames none.
    """
    rows = rows_of(trace)
    quieten_groups(rows, verdict)
    is_near = not full and start is None and end is None
    if verdict is not None:
        focus = time_of_failure(verdict) if focus is None else focus
        single_out(rows, verdict)
        if is_near:
            quieten_raft(rows, verdict)
    for row in rows:
        if row.order in marked:
            row.cited, row.weight = True, max(row.weight, DETAIL)
    rows = between(rows, full=full, start=start or 0, end=end, hosts=hosts)
    drawing = _Drawing(trace, width)
    if not is_near:
        for row in rows:
            row.cited = row.cited or names(verdict, row)
        yield from drawing.draw(rows)
        return
    most = most_lines - 4
    loops = bool(trace.services - {RAFT, STORE})  # we cannot know which messages of other services are routine
    while True:
        drawn = list(drawing.draw(near(rows, most=most, focus=focus, verdict=verdict, loops=loops, kept=kept)))
        if len(drawn) <= most_lines or most <= 4:
            break
        most = max(4, most - (len(drawn) - most_lines))
    yield from drawn


def lines_of_events(
    trace: RunTrace,
    events: Sequence[int],
    others: Sequence[int] = (),
    *,
    width: int,
    most: int,
    kept: Sequence[int] = (),
    faults: Sequence[Row] = (),
    spare: Sequence[int] = (),
) -> list[Text]:
    """Returns a timeline that shows only `faults`, `events` and `others`, in at most `most` lines.

    If the rows do not all fit, the events that are listed last are dropped first, but two rows always stay, and so do
    `faults` and the rows of `kept`. If `others` is given, the rows of `events` are marked with *. If none of the events
    has a row, the events `spare` are shown instead, or else the run's last events.
    """
    all_rows = rows_of(trace)
    rows = rows_of_events(all_rows, [*kept, *events, *others]) or rows_of_events(all_rows, spare)
    rows = rows or between(all_rows)[: -_LAST_ROWS - 1 : -1] or all_rows[: -_LAST_ROWS - 1 : -1]
    rows = [row for row in rows if row.order not in {fault.order for fault in faults}]
    least = len(faults) + max(sum(row.order in kept or row.arrival in kept for row in rows), _LEAST_ROWS)
    rows = [*faults, *rows][: max(most, least)]
    for row in rows if others else ():
        row.cited = row.order in events
    drawing = _Drawing(trace, width)
    while rows:
        in_order = sorted(rows, key=lambda row: row.order)
        drawn = list(drawing.draw(merged(map(copy, in_order))))
        if len(drawn) <= most or len(rows) <= least:
            return drawn
        rows.pop()
    return []


class _Drawing:
    """Draws rows of one run as lines. `draw` may be called more than once."""

    def __init__(self, trace: RunTrace, width: int) -> None:
        self._trace = trace
        self._servers = trace.servers
        self._width = width
        self._states = _States(trace)
        self._clients = 4 if trace.clerks else 0
        self._brackets = min(_BRACKETS, _most_at_once(self._states.network_bands))
        self._lane = {name: max(self._states.widest + 2, len(name) + 1) for name in self._servers}
        beside = self._brackets + 11 + sum(self._lane.values()) + self._clients + 1
        self._has_lanes = width - beside >= _LEAST_PHRASE * (2 if trace.holdings else 1)
        self._beside = beside if self._has_lanes else self._brackets + 11
        self._room = max(12, width - self._beside)
        self._lanes: dict[tuple[object, ...], Text] = {}
        """A cache of drawn lanes, keyed by the row's arrow. It is cleared whenever a lane's state changes."""
        self._lane_marks: set[str] = set()

    def draw(self, rows: Iterable[Row | Gap]) -> Iterator[Text]:
        """Yields a heading, then one or more lines for each row, then the explanation of the marks."""
        self._states.restart()
        if self._has_lanes:
            lanes = "".join(f"{name:<{self._lane[name]}}" for name in self._servers)
            clients = "cli " if self._clients else ""
            yield Text(f"{' ' * self._brackets}     time  {lanes}{clients} what happens", style="bold", end="")
        nothing = True
        marks: set[str] = set()
        for row in rows:
            nothing = False
            if isinstance(row, Gap):
                yield from self._gap(row)
            else:
                yield from self._row(row)
                marks.update(self._marks(row))

        if nothing:
            yield Text(
                "nothing but routine messages, replies and saves; `tester timeline --full` shows them",
                style="dim",
                end="",
            )
        explained = "; ".join(text for mark, text in _MARKS.items() if mark in marks)
        if explained:
            yield from _wrapped(Text(explained, style="dim", end=""), self._width)

    def _marks(self, row: Row) -> Iterator[str]:
        """Yields the marks that the line of `row` uses, for the legend. `row` must be the row that was drawn last."""
        if row.cited:
            yield "*"
        if row.lost and self._has_lanes:
            yield "✕"
        if self._states.brackets(self._brackets, row.order).strip():
            yield "┃"
        if self._clients and self._has_lanes and self._states.waiting and not is_clerk(row.actor):
            yield "…"
        yield row.kind
        yield from self._lane_marks

    def _gap(self, gap: Gap) -> Iterator[Text]:
        rows = "1 row" if gap.count == 1 else f"{gap.count} rows"
        yield Text(f"{' ' * self._brackets}       …   {rows} hidden, up to {gap.end / 1e9:.4f} s", style="dim", end="")

    def _row(self, row: Row) -> Iterator[Text]:
        if self._states.advance(row.order):
            self._lanes.clear()
            ends = {self._states.of(name)[-1] for name in self._servers}
            self._lane_marks = {"a" if end in _SIDES else end for end in ends if end in f"xz{_SIDES}"}
        line = Text(end="")
        line.append(self._states.brackets(self._brackets, row.order), style="magenta")
        line.append("*" if row.cited else " ", style="bold red")
        line.append(f"{row.at / 1e9:8.4f}  ", style="dim")
        if self._has_lanes:
            arrow = row.actor, row.lost, *row.targets
            if arrow not in self._lanes:
                self._draw_lanes(self._lanes.setdefault(arrow, Text()), row)
            line.append_text(self._lanes[arrow])
            if self._clients:
                acts = row.actor if is_clerk(row.actor) else self._states.waiting
                line.append(f"{acts:<4}", style="bold reverse" if acts and acts == row.actor else "dim")
            line.append(" ")
        for number, text in enumerate(_wrapped(self._phrase(row), self._room)):
            if number:
                brackets = self._states.brackets(self._brackets, row.order).replace("┏", "┃").replace("┗", " ")
                line = Text.assemble((brackets, "magenta"), end="")
                line.append(" " * (self._beside - self._brackets))
            line.append_text(text)
            line.rstrip()
            yield line

    def _draw_lanes(self, line: Text, row: Row) -> None:
        """Adds each server's role and term, and the arrow of a message from its source to its targets."""
        places = {name: number for number, name in enumerate(self._servers)}
        source = places.get(row.actor)
        targets = [places[name] for name in row.targets if name in places]
        drawn = source is not None and targets
        low = min([source, *targets]) if drawn and source is not None else 0
        high = max([source, *targets]) if drawn and source is not None else 0
        line_of, heads = ("┄", "✕✕") if row.lost else ("─", "◄►")
        for number, name in enumerate(self._servers):
            state = self._states.of(name)
            style = _ROLE_STYLE.get(state[:1], "")
            inside = drawn and low <= number <= high
            if inside and number != source and number not in targets:
                state = line_of * len(state)
                style = "dim"
            line.append(state, style=f"bold reverse {style}" if name == row.actor else style)
            room = self._lane[name] - len(state)
            if not drawn or source is None or not low <= number < high:
                line.append(" " * room)
                continue
            left = heads[0] if number in targets and number < source else line_of
            right = heads[1] if number + 1 in targets and number + 1 > source else line_of
            line.append(left + line_of * (room - 2) + right, style="red" if row.lost else "bold")

    def _phrase(self, row: Row) -> Text:
        text = " ".join(shortened(row.phrase, _MOST_TEXT).split("\n"))
        if not row.actor:
            return Text(f"== {text}", style="bold magenta")
        actor = row.actor
        if not self._has_lanes and not is_clerk(actor):
            actor = f"{actor} {self._states.of(actor)}".removesuffix(" ·")
        return Text.assemble((f"{actor} ", "bold"), text)


def _wrapped(text: Text, room: int) -> Iterator[Text]:
    """Wraps `text` into pieces of at most `room` characters, at spaces where possible."""
    plain, begin = text.plain, 0
    while len(plain) - begin > room:
        place = plain.rfind(" ", begin + room // 2, begin + room + 1)
        cut = place if place > begin else begin + room
        yield _piece(text, begin, cut)
        begin = cut + 1 if place > begin else cut
    yield _piece(text, begin, len(plain)) if begin else text


def _piece(text: Text, begin: int, end: int) -> Text:
    """Returns `text[begin:end]`, several times faster than rich's own slicing."""
    inside = (span for span in text.spans if span.start < end and span.end > begin)
    spans = [Span(max(start - begin, 0), min(stop, end) - begin, style) for start, stop, style in inside]
    return Text(text.plain[begin:end], text.style, spans=spans)


class _States:
    """The state of every lane at an event. `advance` moves on to later events."""

    def __init__(self, trace: RunTrace) -> None:
        self.network_bands = [band for band in trace.bands if not band.hosts and band.end_order != band.order]
        self._changes = sorted(_changes(trace), key=lambda change: change[0])
        widths = [len(_role_text(span)) for span in trace.roles]
        has_marks = any(band.kind in ("disconnected", "paused", "partition") for band in trace.bands)
        self.widest = max([2, *widths]) + has_marks
        self.restart()

    def restart(self) -> None:
        self._next = 0
        self._roles: dict[str, str] = {}
        self._cut_off: set[str] = set()
        self._paused: set[str] = set()
        self._side: dict[str, str] = {}
        self._waiting = 0

    def advance(self, order: int) -> bool:
        """Moves on to the state just after event `order`. Returns whether the state may have changed."""
        changes, before = self._changes, self._next
        while self._next < len(changes) and changes[self._next][0] <= order:
            _, what, host, value = changes[self._next]
            self._next += 1
            if what == "role":
                self._roles[host] = value
            elif what == "waiting":
                self._waiting += int(value)
            elif what == "partition":
                self._side = {
                    name: _SIDES[min(number, len(_SIDES) - 1)]
                    for number, group in enumerate(value.split("|") if value else ())
                    for name in group.split()
                }
            else:
                held = self._cut_off if what == "disconnected" else self._paused
                (held.add if value else held.discard)(host)
        return self._next != before or not before

    def of(self, server: str) -> str:
        """Returns a server's role, term and mark, such as L7x."""
        role = self._roles.get(server, "")
        if role == "-":
            return role
        mark = "x" if server in self._cut_off else "z" if server in self._paused else self._side.get(server, "")
        return f"{role}{mark}" or " "

    @property
    def waiting(self) -> str:
        """The number of operations that have not returned yet, such as `3…`, or "" if there are none."""
        return f"{self._waiting}…" if self._waiting else ""

    def brackets(self, count: int, order: int) -> str:
        """Returns the left margin at event `order`: `count` columns of brackets for faults of the whole network."""
        slots = [" "] * count
        busy: list[int] = [0] * count
        for band in self.network_bands:
            if band.order > order:
                break
            slot = next((number for number in range(count) if busy[number] < band.order), None)
            if slot is None:
                continue
            busy[slot] = 1 << 62 if band.end_order is None else band.end_order
            if busy[slot] >= order:
                slots[slot] = "┏" if band.order == order else "┗" if busy[slot] == order else "┃"
        return "".join(slots)


def _role_text(span: RoleSpan) -> str:
    """Returns the role and term, such as L7. Returns "-" for a server that is down, and "·" in a run without roles."""
    return (span.role or "·") if span.role in ("-", "") else f"{span.role}{span.shown_term}"


def _changes(trace: RunTrace) -> Iterator[tuple[int, str, str, str]]:
    """Yields each change of a lane's state, as (event number, kind of change, host, new value)."""
    for span in trace.roles:
        yield span.order, "role", span.lane, _role_text(span)
    crashes = {note.host: note.order for note in trace.notes if note.kind == "crash"}
    for call in trace.calls:
        if is_clerk(call.host):
            yield call.order, "waiting", call.host, "1"
            if call.end is not None:
                yield call.end_order, "waiting", call.host, "-1"
            elif call.host in crashes:
                yield crashes[call.host], "waiting", call.host, "-1"
    for band in trace.bands:
        if band.kind in ("disconnected", "paused"):
            for value, order in (("1", band.order), ("", band.end_order)):
                if order is not None:
                    yield order, band.kind, band.hosts[0], value
        elif band.kind == "partition":
            yield band.order, "partition", "", band.detail
            if band.end_order is not None:
                yield band.end_order, "partition", "", ""


def _most_at_once(bands: Sequence[Band]) -> int:
    ends = [(band.order, 1) for band in bands]
    ends += [(band.end_order + 1, -1) for band in bands if band.end_order is not None]
    return max(accumulate(change for _, change in sorted(ends)), default=0)
