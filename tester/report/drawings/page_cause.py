"""The part of the page's data that is about a failure's cause: the chain, findings, data races and named events."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, Literal

from msgspec import Struct

from labrpc.analysis.recording.recording import Origin, Recording
from labrpc.base.thread_names import thread_title
from labrpc.base.verdict import Verdict
from labrpc.wire.races import Access, Race
from tester.judge.data_races import describe
from tester.report.causes.chain import ChainLine, Finding, Link
from tester.report.causes.find_causes import Causes
from tester.report.story.events import Story
from tester.trace.source_lines import SourceLines


class PageCause(Struct, frozen=True, kw_only=True):
    """What a page shows of the cause. A kept failure stores it, for pages that are made later.

    Attributes:
        chain: the calls that led to the failure. With `has_traceback`, an exception's traceback comes before them.
        marked: the numbers of the events that the clues name.
        story: is None in older saved failures.
        remarks: the title and the text of each remark that stands right below the verdict, the best first.
        best_remark: older saved failures have only this remark.
    """

    chain: Sequence[Link] = ()
    findings: Sequence[Finding] = ()
    races: Sequence[Race] = ()
    clues: Sequence[str] = ()
    marked: Sequence[int] = ()
    story: Story | None = None
    has_traceback: bool = False
    remarks: Sequence[tuple[str, str]] = ()
    best_remark: tuple[str, str] | None = None
    version: Literal[1] = 1

    @staticmethod
    def of(causes: Causes, races: Sequence[Race] = (), story: Story | None = None) -> PageCause:
        return PageCause(
            chain=[causes.raised, *causes.chain] if causes.raised else causes.chain,
            findings=causes.findings,
            races=races,
            clues=[clue.text for clue in causes.clues],
            marked=causes.marked,
            story=story,
            has_traceback=causes.raised is not None,
        )

    def numbered_chain(self) -> list[tuple[int, Link]]:
        """Returns each link with the number that it has in the story and in the report. A traceback gets 0."""
        return list(enumerate(self.chain, 0 if self.has_traceback else 1))


NO_CAUSE = PageCause()


def cause_of(cause: PageCause, verdict: Verdict | None, recording: Recording | None) -> dict[str, Any]:
    """Returns the page's data about the cause, ready for JSON.

    A "stop" is a place that the reader can jump to. It has a host, statements, and a time if that is known. There is a
    stop for each link of the chain, each origin of a finding, and each access in a race. The key `sources` holds the
    source files that the stops refer to.
    """
    stops = _Stops(recording or Recording())
    marked_sites = cause.story.marked_sites if cause.story else {}
    return {
        "blamed_host": verdict.hosts[0] if verdict and verdict.hosts else "",
        "named": verdict.events if verdict else (),
        "marked": [*(event for finding in cause.findings for event in finding.events), *cause.marked],
        "chain": [stops.link(number, link, marked_sites.get(number, "")) for number, link in cause.numbered_chain()],
        "findings": [stops.finding(finding) for finding in cause.findings],
        "races": [stops.race(race) for race in cause.races],
        "remarks": cause.remarks,
        "sources": stops.sources,
    }


class _Stops:
    def __init__(self, recording: Recording) -> None:
        self._all_sources = recording.sources
        self._lines = SourceLines(recording.sources)
        self.sources: dict[str, str] = {}

    def link(self, number: int, link: Link, marked_site: str) -> dict[str, Any]:
        stop = self._stop(link.host, link.at, link.function, link.text, link.lines)
        # A traceback has no marked site, and ends with the line that raised.
        marked_place = link.place_of(marked_site) if number else len(link.lines) - 1
        return stop | {"event": link.event, "number": number, "marked": marked_place}

    def finding(self, finding: Finding) -> dict[str, Any]:
        return {"text": finding.text, "stops": [self._origin(origin) for origin in finding.origins if origin.stack]}

    def race(self, race: Race) -> dict[str, Any]:
        accesses = [self._access(race, access) for access in (race.first, race.second) if access.file]
        return {"text": describe(race), "stops": accesses}

    def _origin(self, origin: Origin) -> dict[str, Any]:
        site, text = origin.stack[0], f"in {thread_title(origin.thread)}"
        return self._stop(origin.host, origin.at, self._lines.function(site), text, [ChainLine(site, "")])

    def _access(self, race: Race, access: Access) -> dict[str, Any]:
        text = f"{'writes' if access.writes else 'reads'} {race.variable}"
        return self._stop(race.host, None, access.function, text, [ChainLine(access.site, "")])

    def _stop(self, host: str, at: int | None, function: str, text: str, lines: Iterable[ChainLine]) -> dict[str, Any]:
        return {"host": host, "at": at, "function": function, "text": text, "lines": [*map(self._statement, lines)]}

    def _statement(self, line: ChainLine) -> dict[str, Any]:
        file, numbers = line.site.rpartition(":")[0], self._lines.line_numbers(line.site)
        if file in self._all_sources:
            self.sources[file] = self._all_sources[file]
        return {"file": file, "first": numbers[0], "last": numbers[-1], "text": line.text, "outcome": line.outcome}
