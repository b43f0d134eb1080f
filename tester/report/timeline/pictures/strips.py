"""Draws one strip for each server over time, with its roles, the heartbeats that reach it, and its faults.

         0.000 s                              2.540 s
server 0 ────┴──┴──┴──┴•L2███████┴──┴──┴──┴──┴──┴─── F4
server 1 ───•L1█████████┴──┴──┴──C3••••C4••••C5••••• C5
  paused                       ~~~~~~~~~~~~~~~~~~~~~
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import host_title
from tester.base.text import listed, seconds
from tester.judge.graded_rules import STEADY_TERM
from tester.judge.trace.faults import UNRELIABLE
from tester.judge.trace.raft_exchanges import Vote
from tester.judge.trace.run_elements import Band, RoleSpan
from tester.report.clues.rule_groups import NO_LEADER
from tester.report.timeline.pictures.picture import INDENT, WIDTH, Picture, Scene, wrapped

__all__ = ["strips_picture"]


class _Cell(NamedTuple):
    sign: str
    style: str = ""


_SECOND = 1_000_000_000
_LONGEST_NS = 12 * _SECOND
_FINAL_WIDTH = 5
"""The columns at the right of a strip, for the server's last role and term."""
_FILLS = {
    "L": _Cell("█", "green"),
    "C": _Cell("•", "yellow"),
    "F": _Cell("─", "dim"),
    "": _Cell("─", "dim"),
    "-": _Cell("×", "dim"),
}
_HEARS, _RESTARTS = _Cell("┴"), _Cell("^", "bold")
_SIGNS = {
    "█": "█ leader",
    "•": "• candidate",
    "─": "─ follower",
    "┴": "┴ hears a leader",
    "×": "× down",
    "^": "^ restart",
}
_FATES = "no answer", "a refusal", "a vote"


def strips_picture(scene: Scene) -> Picture:
    lines = [*_Strips(scene, _begin(scene)).lines(), *_elections(scene)]
    return Picture("The elections", "L2 is the leader of term 2, and C3 a candidate in term 3", lines)


def _begin(scene: Scene) -> int:
    """A verdict about one term is drawn from the term before it on. A lack of progress needs more time to be seen."""
    trace, length = scene.trace, _LONGEST_NS
    if scene.term and not scene.verdict.breaks(*NO_LEADER, STEADY_TERM):
        since = min((span.start for span in trace.roles if (span.term or 0) >= max(scene.term - 1, 1)), default=0)
        length = min(max((trace.end - since) * 6 // 5, _SECOND // 2), _LONGEST_NS)
    return max(trace.end - length, trace.begin)


class _Strips:
    """The strips from `begin` ns to the end of the run, between a time axis and a legend."""

    def __init__(self, scene: Scene, begin: int) -> None:
        self._scene, self._begin, self._end = scene, begin, scene.trace.end
        self._bands = [band for band in scene.trace.bands if band.end >= begin]
        faults = [scene.fault_name(band, server) for band in self._bands for server in scene.cast]
        self._names = len(INDENT) + max(map(len, [*map(host_title, scene.cast), *faults])) + 1
        self._columns = WIDTH - self._names - _FINAL_WIDTH

    def lines(self) -> Iterator[Text]:
        scene, drawn = self._scene, set[str]()
        yield Text(f"{'':<{self._names}}{seconds(self._begin):<12}{seconds(self._end):>{self._columns - 12}}", "dim")
        for server in scene.cast:
            spans = [span for span in scene.roles_of(server) if span.end >= self._begin]
            cells = self._cells(server, spans)
            drawn.update(cell.sign for cell in cells)
            title = f"{INDENT}{host_title(server)}".ljust(self._names), "bold" if server == scene.host else ""
            yield Text.assemble(title, *cells, (_final_role(spans), "bold"))
            yield from self._faults(server)
        yield from self._faults("")
        yield from wrapped("   ".join(text for sign, text in _SIGNS.items() if sign in drawn), "dim", first=INDENT)

    def _column(self, at: int) -> int:
        column = (at - self._begin) * self._columns // max(self._end - self._begin, 1)
        return min(max(column, 0), self._columns - 1)

    def _cells(self, server: str, spans: Sequence[RoleSpan]) -> list[_Cell]:
        cells = [_Cell(" ")] * self._columns
        for span in sorted(spans, key=_is_active):  # however short, a candidacy or leadership stays visible
            for column in range(self._column(span.start), self._column(span.end) + 1):
                cells[column] = _FILLS[span.role]
        self._mark_events(server, cells)
        for span in filter(_is_active, spans):
            label, first = f"{span.role}{span.shown_term}", self._column(span.start)
            if self._column(span.end) - first > len(label):
                cells[first : first + len(label)] = [_Cell(letter, _FILLS[span.role].style) for letter in label]
        return cells

    def _mark_events(self, server: str, cells: list[_Cell]) -> None:
        for append in self._scene.appends_to(server):
            for at in append.message.arrivals:
                if at >= self._begin and cells[self._column(at)] == _FILLS["F"]:
                    cells[self._column(at)] = _HEARS
        for note in self._scene.notes(server, "boot"):
            if note.value > 1 and note.at >= self._begin:
                cells[self._column(note.at)] = _RESTARTS

    def _faults(self, server: str) -> Iterator[Text]:
        """Yields a line for each kind of fault of `server`. If `server` is "", they are those of the network."""
        covered: dict[str, set[int]] = defaultdict(set)
        for band in self._bands:
            if name := self._fault_name(band, server):
                covered[name].update(range(self._column(band.start), self._column(band.end) + 1))
        for name, columns in covered.items():
            marks = "".join("~" if column in columns else " " for column in range(max(columns) + 1))
            yield Text(f"{name:>{self._names - 1}} {marks}", "dim magenta")

    def _fault_name(self, band: Band, server: str) -> str:
        if server:
            return self._scene.fault_name(band, server)
        return "net loss" if band.fault == UNRELIABLE else ""


def _is_active(span: RoleSpan) -> bool:
    return span.role in ("C", "L")


def _final_role(spans: Sequence[RoleSpan]) -> str:
    if not spans or spans[-1].role in ("", "-"):
        return ""
    return f" {spans[-1].role}{spans[-1].shown_term}"[:_FINAL_WIDTH]


def _elections(scene: Scene) -> Iterator[Text]:
    """Says how the last two elections went. A strip is too coarse to show single votes."""
    if not scene.verdict.breaks(*NO_LEADER, STEADY_TERM):
        return
    # The verdict may be about one side of a partition. The other side's elections are bound to fail.
    servers = scene.verdict.hosts if scene.verdict.breaks(*NO_LEADER) and scene.verdict.hosts else scene.cast
    heard = [vote for vote in scene.votes if vote.message.arrivals and vote.message.source in servers]
    for server, term in [*dict.fromkeys((vote.message.source, vote.term) for vote in heard)][-2:]:
        yield from wrapped(f"{host_title(server)} got {_answers(scene, server, term)}", first=f"{INDENT}term {term}: ")


def _answers(scene: Scene, candidate: str, term: int) -> str:
    """Lists the best answer of each voter, as in "a vote from 1, no answer from 0 and 3"."""
    best: dict[str, int] = defaultdict(int)
    for vote in scene.votes_asked_by(candidate):
        if vote.term == term:
            best[vote.message.target] = max(best[vote.message.target], _fate(vote))
    voters: dict[str, list[str]] = defaultdict(list)
    for voter, fate in sorted(best.items()):
        voters[_FATES[fate]].append(voter)
    return ", ".join(f"{fate} from {listed(names)}" for fate, names in voters.items())


def _fate(vote: Vote) -> int:
    """Returns an index into `_FATES`."""
    if vote.reply is None or not vote.reply.arrivals:
        return 0
    return 2 if vote.granted else 1
