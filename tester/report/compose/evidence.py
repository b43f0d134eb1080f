"""The verdict and the trace of a run that has ended, from one pass over its journal.

run, error --> Evidence --report.py--> Report --> report_text.py, the page, folder.py
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from functools import cached_property

from msgspec.structs import replace

from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.recording import Recording
from labrpc.base.host_names import host_title
from labrpc.base.verdict import RULES, Verdict
from labrpc.errors import CodeFault
from labrpc.wire.journal import Journal
from tester.clusters.run import Run
from tester.engine.interrupts import TookTooLong
from tester.judge.linearizability import rival_events
from tester.report.compose.shortened_journal import shortened
from tester.trace.journal_reader import read
from tester.trace.run_elements import RunTrace

MOST_EVENTS = 250_000

_MOST_BYTES = 32 << 20
_MOST_BYTES_STOPPED = 4 << 20
"""A journal above this size loses its middle.

The lower limit applies if a time limit stopped the run, because such runs mostly repeat themselves.
"""


@dataclass(frozen=True)
class Evidence:
    """A finished run and how it ended. The run must have a cluster. If it has several, only the last one is shown.

    Attributes:
        error: the exception that the test raised, or None if it passed.
        replay: the command that repeats the run.
        most_events: how many events at the end of a long run are read. Up to twice as many may be read.
        unnamed: a path prefix to remove from verdicts.
        recorder: holds the recording of the code under test from a second run.
    """

    run: Run
    error: BaseException | None
    test: str
    replay: str = ""
    most_events: int = MOST_EVENTS
    unnamed: str = ""
    recorder: Recorder | None = None

    @cached_property
    def verdict(self) -> Verdict | None:
        """The verdict, or None if the run passed. Its event numbers refer to `journal`."""
        if self.error is None:
            return None
        verdict = Verdict.of(self.error)
        text, unnamed = verdict.text, self.unnamed or "\0"
        if self._was_stopped and (isinstance(self.error, TookTooLong) or self.trace.gap is not None):
            text = "; ".join(filter(None, (text, last_moments(self.trace))))
        text, place = text.replace(unnamed, ""), verdict.place.replace(unnamed, "")
        return self._renumbered(replace(verdict, text=text, place=place))

    @cached_property
    def risks(self) -> list[Verdict]:
        """The risks that the last cluster has gone on after, because the run is a repetition without risks."""
        if not (self.run.clusters and self.run.plan.waives_risks):
            return []
        waived = self.run.clusters[-1].coordinator.waived.values()
        return [self._renumbered(risk) for risk in waived if not self.run.scope.waiver(RULES[risk.rule])]

    def _renumbered(self, verdict: Verdict) -> Verdict:
        facts = {name: value for name, value in verdict.facts.items() if name != "event"}
        facts.update(("event", event) for event in self.as_kept((verdict.blamed_event,)) if "event" in verdict.facts)
        if rivals := rival_events(verdict):
            facts["rivals"] = " ".join(map(str, self.as_kept(tuple(rivals))))
        return replace(verdict, events=self.as_kept(verdict.events), facts=facts)

    def as_kept(self, events: tuple[int, ...]) -> tuple[int, ...]:
        """Converts event numbers of the run's own journal to those of `journal`.

        If `journal` was shortened, only the events after its gap are returned.
        """
        if not events or not self.run.clusters:
            return events
        events = tuple(map(self.run.clusters[-1].coordinator.output.renumbered, events))
        if self.journal is self._whole_journal:
            return events
        gap, fewer = self.trace.gap, len(self._whole_journal) - len(self.journal)
        return tuple(order - fewer for order in events if gap is not None and order - fewer > gap.order)

    @cached_property
    def journal(self) -> Journal:
        """The run's journal, without its middle if it is very long."""
        return shortened(self._whole_journal, _MOST_BYTES_STOPPED if self._was_stopped else _MOST_BYTES)

    @property
    def _whole_journal(self) -> Journal:
        return self.run.clusters[-1].coordinator.output.with_last_output()

    @property
    def _was_stopped(self) -> bool:
        """Whether the run was stopped by a limit on real time."""
        is_over = isinstance(self.error, CodeFault) and self.error.is_of_the_machine
        return bool(self.run.clusters) and (is_over or isinstance(self.error, TookTooLong))

    @cached_property
    def trace(self) -> RunTrace:
        """The trace of `journal`. The trace ends when the test ended, which may be after the last event."""
        cluster = self.run.clusters[-1]
        return read(self.journal, last=self.most_events, end=cluster.coordinator.now)

    @cached_property
    def recording(self) -> Recording | None:
        """The recording of the code, or None if there is none or its event numbers do not match `journal`."""
        if self.recorder is None or not self.run.clusters or self.journal is not self._whole_journal:
            return None
        return self.recorder.recording


_REQUESTS = 2_000
"""How many of the run's last requests `last_moments` examines."""


def last_moments(trace: RunTrace) -> str:
    """Describes which host sent most of the run's last requests, and in what time. Returns "" if there are none.

    This exposes a server that sends in an endless loop: it sends thousands of requests in a few milliseconds.
    """
    last = [message for message in trace.messages.values() if not message.reply_to][-_REQUESTS:]
    if not last:
        return ""
    (host, method), count = Counter((message.source, message.method) for message in last).most_common(1)[0]
    took = (trace.end - last[0].sent) / 1e9
    return f"in the last {took:.4f} s of the run {host_title(host)} sent {count:,} {method} requests"
