"""What an attempt leaves to look at, all of it made from one reading of its journal.

run, error --Evidence--> verdict, reading, history --page--> timeline.html
                                                    --keep--> run.journal, history.html and the page in a folder
"""

from __future__ import annotations

import itertools
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.recording import Recording
from labrpc.base.code_rules import FIGURE_2
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from labrpc.wire.journal import Journal
from tester.clusters.cluster import Cluster
from tester.clusters.run import Run
from tester.clusters.service_cluster import WithClerks
from tester.engine.interrupts import TookTooLong
from tester.judge.histories.history_file import save_history
from tester.judge.trace.journal_reader import read
from tester.judge.trace.run_elements import Reading
from tester.porcupine import LinearizationInfo, Model, check_operations_verbose, visualize
from tester.report.clues.clue import Clue
from tester.report.clues.code_behind import Deed, code_behind
from tester.report.clues.find_clues import find_clues
from tester.report.clues.leading_events import leading_events
from tester.report.failures.last_moments import last_moments
from tester.report.failures.shortened_journal import shortened
from tester.report.timeline import terminal
from tester.report.timeline.html_page import page_html

__all__ = ["JOURNAL", "RECORDING", "Evidence"]

_MOST_FILES = 1000
JOURNAL, RECORDING = "run.journal", "run.recording"
"""In the folder of a run that is kept."""

MOST_EVENTS = 250_000

_MOST_BYTES = 32 << 20
_MOST_BYTES_STOPPED = 4 << 20
"""Longer journals are kept without their middle. Those of runs that were stopped are shorter: most of them only repeat
themselves."""

_CHECK_S = 30.0
"""The history's page shows what the checker finds within so many seconds."""
_MOST_NAMED = 12


@dataclass(frozen=True)
class Evidence:
    """A run that has a cluster, and how it ended. Of several clusters the last is shown: the run ended there.

    Attributes:
        error: what the test raised; None: it passed.
        test: the test's name.
        replay: the command that runs it again.
        most_events: how many events at the end of a long run are read; up to twice as many may be.
        unnamed: a path that verdicts leave out: that of a folder which its reader does not have.
        recorder: what a second run has recorded of the code under test.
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
        """What failed; None: nothing. Its events have their numbers in `journal`."""
        if self.error is None:
            return None
        verdict = Verdict.of(self.error)
        text, unnamed = verdict.text, self.unnamed or "\0"
        if self._was_stopped and (isinstance(self.error, TookTooLong) or self.reading.gap is not None):
            text = "; ".join(filter(None, (text, last_moments(self.reading))))
        text, place = text.replace(unnamed, ""), verdict.place.replace(unnamed, "")
        return replace(verdict, text=text, place=place, events=self._as_kept(verdict.events))

    def _as_kept(self, events: tuple[int, ...]) -> tuple[int, ...]:
        """The numbers of `events` in `journal`. If that lacks its middle, only of those that come after the gap."""
        if not events or not self.run.clusters or self.journal is self.run.clusters[-1].journal:
            return events
        gap, fewer = self.reading.gap, len(self.run.clusters[-1].journal) - len(self.journal)
        return tuple(order - fewer for order in events if gap is not None and order - fewer > gap.order)

    @property
    def seconds(self) -> float:
        """How long the run took on its own clock."""
        return self.run.clusters[-1].now

    @cached_property
    def journal(self) -> Journal:
        """What is kept of the journal: all of it, unless it is very long."""
        return shortened(self.run.clusters[-1].journal, _MOST_BYTES_STOPPED if self._was_stopped else _MOST_BYTES)

    @property
    def _was_stopped(self) -> bool:
        """Whether a limit of real time has ended the run, and not the run itself."""
        is_over = isinstance(self.error, CodeFault) and self.error.is_of_the_machine
        return bool(self.run.clusters) and (is_over or isinstance(self.error, TookTooLong))

    @cached_property
    def reading(self) -> Reading:
        """What the journal says. It ends when the test did, which may have slept after the last event."""
        cluster = self.run.clusters[-1]
        return read(self.journal, last=self.most_events, end=cluster.coordinator.now)

    @cached_property
    def clues(self) -> list[Clue]:
        """What else the failed run tells about the cause. The first breach of Figure 2's invariants comes first."""
        if self.verdict is None or self.verdict.breaks(FIGURE_2) or not self.run.clusters:
            return []
        cluster = self.run.clusters[-1]
        breach = [Clue(each.text, self._as_kept(each.events)) for each in cluster.coordinator.breaches[:1]]
        if type(cluster).clues is not Cluster.clues:
            return [*breach, *cluster.clues(self.reading, self.verdict.text)]
        return [*breach, *find_clues(self.reading, self.verdict, cluster.protocol)]

    @cached_property
    def recording(self) -> Recording | None:
        """The recording, if its events have the same numbers in `journal`."""
        if self.recorder is None or not self.run.clusters or self.journal is not self.run.clusters[-1].journal:
            return None
        return self.recorder.recording

    @cached_property
    def deeds(self) -> list[Deed]:
        """The events behind the failure, with their lines of code."""
        if self.recorder is None or self.recording is None or self.verdict is None:
            return []
        marked = [order for clue in self.clues for order in clue.orders]
        marked += terminal.named_events(self.reading, self.verdict)[:_MOST_NAMED]
        return code_behind(leading_events(self.reading, self.verdict, marked), self.recorder, self.verdict)

    @cached_property
    def history(self) -> tuple[Model, LinearizationInfo] | None:
        """The model of the clerks' operations and what the checker found; None: no clerk did anything."""
        found = self.run.clusters[-1].operations()
        return None if found is None else (found[0], check_operations_verbose(*found, timeout=_CHECK_S)[1])

    @property
    def facts(self) -> dict[str, str]:
        """What pages and reports say of the run beside its verdict."""
        is_real = self.run.options.is_real
        hint = " (a hint: on the real clock the machine decides the schedule)" if is_real else ""
        facts = {"seed": f"{self.run.seed}{hint}"}
        if self.run.clusters:
            facts["time" if is_real else "virtual time"] = f"{self.seconds:.6f} s"
        return {**facts, "replay": self.replay} if self.replay else facts

    def report(self, **how: Any) -> str:
        """As `tester.report.failures.report.report_of`, for programs that were written for version 0.1.0."""
        from tester.report.failures.report import report_of

        return report_of(self, **how)

    def page(self, *, title: str | None = None, facts: Mapping[str, str] | None = None) -> str:
        """The timeline as an HTML page; `title` and `facts` replace those that say test, seed, time and replay."""
        facts = self.facts if facts is None else facts
        if not self.reading.is_whole:
            facts = {**facts, "note": self.reading.what_is_left_out}
        if self.recording is not None:  # a file cannot notice later edits
            facts = {**facts, "source": "as it was in this run; tester timeline names the files that you edit later"}
        return page_html(
            self.reading,
            title=title or f"{self.test}, seed {self.run.seed}",
            verdict=self.verdict,
            facts=facts,
            operations_verdict=self.history,
            clues=[clue.text for clue in self.clues],
            marked=[order for clue in self.clues for order in clue.orders],
            recording=self.recording,
            behind=[deed.happening.order for deed in self.deeds],
        )

    def keep(self, folder: Path, *, title: str | None = None, facts: Mapping[str, str] | None = None) -> None:
        """Writes journal, timeline, the hosts' files and, if clerks did anything, their history into `folder`.

        Raises:
            OSError: they cannot be written.
        """
        cluster = self.run.clusters[-1]
        with (folder / JOURNAL).open("wb") as file:
            self.journal.write(file)
        if self.history is not None and isinstance(cluster, WithClerks):
            save_history(folder / "history.jsonl", cluster.clerks.model_name, cluster.clerks.history)
        if self.history is not None:
            visualize(*self.history, folder / "history.html", time_unit="ns")
        if self.recording is not None:
            (folder / RECORDING).write_bytes(msgspec.msgpack.encode(self.recording))
        _keep_files(folder / "files", cluster.coordinator.written_files())
        page = self.page(title=title, facts=facts)
        (folder / "timeline.html").write_text(page, encoding="utf-8", newline="\n")


def _keep_files(folder: Path, files: Mapping[tuple[str, int, str], bytes | bytearray]) -> None:
    """The code under test chose the paths, so only a plain name is made of each. The start's number comes first."""
    taken: set[Path] = set()
    for (host, incarnation, path), content in itertools.islice(files.items(), _MOST_FILES):
        name = re.sub(r"[^\w.-]", "_", path.rpartition("/")[2], flags=re.ASCII)[-80:].rstrip(".")
        file = folder / re.sub(r"\W", "-", host_title(host)) / f"{incarnation}-{name}"
        while file in taken:
            file = file.with_name(f"{incarnation}-{len(taken)}-{file.name.partition('-')[2]}")
        taken.add(file)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
