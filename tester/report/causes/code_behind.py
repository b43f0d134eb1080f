"""Finds the few lines of the code under test that are behind a failure.

    event --Recording.origins--> the line that made it, and the way that its thread had taken to that line
          --the fields that this way reads--> the assignments that gave them their values, and the ways to those

That is far more than a report can show. A statement is preferred if it is close to the verdict's events, if it decides
or changes something, if it has a word of the rule's name, and if it has run seldom.
"""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import chain, islice

from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.recording import Change, Origin
from labrpc.base.verdict import Verdict
from tester.judge.trace.source_lines import SourceLines, Statement
from tester.report.causes.leading_events import LeadingEvent

__all__ = ["CodeLine", "EventCode", "code_behind"]

_MOST_EVENTS = 8
_MOST_LINES = 15
_LONGEST_WAY = 80
_FARTHEST = 20_000
"""How many entries of a trail are searched."""

# What speaks against showing a statement. The weights were chosen on the reference's mutants.
_PER_EVENT = 0.25  # for each event that comes before its own
_NEW_EVENT = 1.0  # its event is not shown yet
_FAR = 0.3  # for each doubling of its distance from the event, in statements
_EARLIER = 1.0  # it is of an earlier turn
_ON_AN_EARLIER_WAY = 1.0  # and not the assignment itself
_ASIDE = 2.0  # its function had returned by then
_IDLE = 2.0  # it neither decides nor changes anything
_INITIAL = 4.0  # it is in a constructor
_OFTEN = 0.3  # for each doubling of the number of times that it has run
_SAME_FUNCTION = 3.0  # for each line of its function that is shown already
_WORD = -3.0  # it has a word of the rule's name


@dataclass(frozen=True, eq=False)
class CodeLine:
    """A statement that ran at `step` of its trail, in the turn of `origin`. `change` is what it changed."""

    statement: Statement
    origin: Origin
    step: int
    change: Change | None = None


@dataclass
class EventCode:
    """An event with its code.

    Attributes:
        way: some of the statements that its thread ran before it, in order. The last one made the event.
        earlier: statements of earlier turns, which had set what the way reads.
    """

    event: LeadingEvent
    way: list[CodeLine]
    earlier: list[CodeLine] = field(default_factory=list)


def code_behind(events: Iterable[LeadingEvent], recorder: Recorder, verdict: Verdict) -> list[EventCode]:
    """Returns the most relevant events with their code, by time. `events` come closest to `verdict` first."""
    finder, origins = _Finder(recorder, verdict), recorder.recording.origins
    offers: list[tuple[float, CodeLine, EventCode]] = []
    shown: dict[int, EventCode] = {}
    for rank, event in enumerate(islice(finder.distinct(events), _MOST_EVENTS)):
        origin = origins[event.order]
        entry = EventCode(event, [CodeLine(finder.source[origin.stack[0]], origin, origin.step)])
        offers += ((cost + rank * _PER_EVENT, line, entry) for cost, line in finder.offers(origin))
        if (event.is_named and rank < 2) or event.is_on_a_way or not rank:
            shown[event.order] = entry
    while True:
        lines = [line.statement for entry in shown.values() for line in (*entry.way, *entry.earlier)]
        sites, functions = {each.site for each in lines}, Counter(each.function for each in lines)
        offers = [each for each in offers if each[1].statement.site not in sites]
        if len(lines) >= _MOST_LINES or not offers:
            break
        _, line, entry = min(
            offers,
            key=lambda offer: (
                offer[0]
                + _SAME_FUNCTION * functions[offer[1].statement.function]
                + _NEW_EVENT * (offer[2].event.order not in shown)
            ),
        )
        shown[entry.event.order] = entry
        if line.statement.site != entry.way[-1].statement.site:
            into = entry.way if line.origin is entry.way[-1].origin else entry.earlier
            into.append(line)
            into.sort(key=lambda each: each.step)
    return [entry for _, entry in sorted(shown.items())]


class _Finder:
    def __init__(self, recorder: Recorder, verdict: Verdict) -> None:
        self._trails, self._origins = recorder.trails, recorder.recording.origins
        self.source = SourceLines(recorder.recording.sources)
        self._runs = Counter(each for each in chain.from_iterable(self._trails) if type(each) is str)
        self._words = _stems(verdict.rule)

    def distinct(self, events: Iterable[LeadingEvent]) -> Iterator[LeadingEvent]:
        """Leaves out those that the same lines made as an earlier one, unless they matter for themselves."""
        orders, stacks = set(), set()
        for each in events:
            if (origin := self._origins.get(each.order)) is None or each.order in orders:
                continue
            if each.is_named or each.is_on_a_way or origin.stack not in stacks:
                yield each
            orders.add(each.order)
            stacks.add(origin.stack)

    def offers(self, origin: Origin) -> Iterator[tuple[float, CodeLine]]:
        """The statements behind `origin`, each with what speaks against it."""
        way = self._way(origin)
        yield from self._along(way, origin)
        nearest: dict[str, float] = {}
        for far, line in enumerate(reversed(way)):
            for name in line.statement.reads:
                nearest.setdefault(name, _FAR * math.log2(1 + far))
        for change in self._assignments(origin, frozenset(nearest)):
            distance = _EARLIER + nearest[change.field.rpartition(".")[2]]
            for cost, line in self._along(self._way(change.origin, change), change.origin):
                yield cost + distance + _ON_AN_EARLIER_WAY * (line.change is not change), line

    def _along(self, way: list[CodeLine], origin: Origin) -> Iterator[tuple[float, CodeLine]]:
        callers = {self.source[site].function for site in origin.stack}
        for far, line in enumerate(reversed(way)):
            is_aside = line.statement.function not in callers
            yield self._cost(line) + _FAR * math.log2(1 + far) + _ASIDE * is_aside, line

    def _cost(self, line: CodeLine) -> float:
        statement = line.statement
        has_word = not self._words.isdisjoint(_stems(f"{statement.function} {statement.text}"))
        is_idle = not (line.change or statement.decides)
        cost = _OFTEN * math.log2(1 + self._runs[statement.site]) + _WORD * has_word + _IDLE * is_idle
        return cost + _INITIAL * statement.function.endswith("__init__")

    def _way(self, origin: Origin, change: Change | None = None) -> list[CodeLine]:
        """The statements that the thread ran up to `origin`, each once, since its start or its loop's last round."""
        lines: dict[str, CodeLine] = {}
        changes = {self.source[origin.stack[0]].site: change}
        outermost = self.source[origin.stack[-1]].site
        for step, entry in self._of_its_thread(origin):
            if isinstance(entry, Change):
                changes.setdefault(self.source[(*entry.origin.stack, "")[0]].site, entry)
            elif len(lines) == _LONGEST_WAY or (entry == outermost and entry in lines):
                break
            elif entry not in lines:
                made = changes.get(entry)
                lines[entry] = CodeLine(self.source[entry], origin, step, made if made and made.value else None)
        return [*reversed(lines.values())]

    def _of_its_thread(self, origin: Origin) -> Iterator[tuple[int, str | Change]]:
        """(step, entry) of the trail, from `origin` backwards."""
        trail, thread, turn = self._trails[origin.trail], 0, list[tuple[int, str | Change]]()
        for step in range(origin.step - 1, max(origin.step - _FARTHEST, -1), -1):
            entry = trail[step]
            if not isinstance(entry, int):
                turn.append((step, entry))
                continue
            thread = thread or entry
            if entry == thread:
                yield from turn
            turn = []

    def _assignments(self, origin: Origin, names: frozenset[str]) -> list[Change]:
        """The last change before `origin` of each field that has one of `names`, apart from those on its own way."""
        own = {id(each.change) for each in self._way(origin)}
        found: dict[str, Change] = {}
        for entry in reversed(self._trails[origin.trail][max(origin.step - _FARTHEST, 0) : origin.step]):
            if type(entry) is not Change or entry.field.rpartition(".")[2] not in names:
                continue
            if entry.value and entry.origin.stack and id(entry) not in own:
                found.setdefault(entry.field, entry)
        return [*found.values()]


def _stems(text: str) -> set[str]:
    """The first four letters of each longer word, so that `saved` meets `_save_locked`."""
    return {word[:4].lower() for word in re.findall(r"[A-Za-z][a-z]{3,}", text)} - {"raft", "self"}
