"""Shows a scenario to its user: on the screen and to Prometheus while it runs, and afterwards as a page."""

from __future__ import annotations

import contextlib
import itertools
import math
import os
import time
from collections import deque
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from urllib.parse import quote

from prometheus_client import CollectorRegistry, start_http_server
from rich.console import Console
from rich.text import Text

from labrpc.base.output_paths import STDOUT, name_of, write_output
from tester.base.shell_words import relative
from tester.base.text import clauses, shortened
from tester.commands.scenario.metrics import StageMetrics
from tester.commands.scenario.page import page_html
from tester.commands.scenario.stage import Stage
from tester.commands.scenario.summary import Ending, Summary, Table
from tester.load.screen import Moment, Screen, line, overview
from tester.report.compose.log_lines import ESCAPES

_CATCH_UP_SECONDS = 0.5
"""A run that has fallen behind the wall clock makes up for at most this much time. Otherwise it would race."""

_PAGES = Path(".raftlab", "scenarios")
_MOST_RECOVERIES = 3
_MOST_PRINTED_LINES = 2000
_LONGEST_PRINTED_LINE = 500
_TITLE_COLUMNS = 20
_COLOUR_BY_LABEL = {"PASSED": "green", "FAILED": "red"}


class Viewer:
    """Watches one run.

    Args:
        is_paced: whether to hold the run back to the wall clock.
        port: where the metrics are served. With 0, they are not.
        page: the file for the page. None means a new file in `_PAGES`.
    """

    def __init__(self, *, is_paced: bool, port: int, page: Path | None) -> None:
        self._is_paced, self._port, self._page = is_paced, port, page
        self.console = Console(highlight=False, stderr=page == STDOUT)
        self.screen = Screen(self.console)
        self.stage: Stage | None = None
        self._summary: Summary | None = None
        self._metrics: StageMetrics | None = None
        self._began = self._elapsed = 0.0
        self._lag = 0.0
        """The wall time that the run has lost for good, because this computer could not keep up."""
        self._printed_lines: deque[str] = deque(maxlen=_MOST_PRINTED_LINES)
        self._printed_count = 0

    def keep_printed(self, text: str) -> None:
        """Keeps a line that the code under test has printed, for the page. It would destroy the live screen."""
        self._printed_lines.append(shortened(ESCAPES.sub("", text), _LONGEST_PRINTED_LINE))
        self._printed_count += 1

    def tick(self, stage: Stage) -> None:
        if self.stage is None:
            self._begin(stage)
        if self._is_paced:
            ahead = self._began + self._lag + stage.cluster.now - time.monotonic()
            self._lag += max(-ahead - _CATCH_UP_SECONDS, 0)
            time.sleep(max(ahead, 0))
        self._elapsed = time.monotonic() - self._began
        if self._metrics is not None:
            self._metrics.read_state()
        self.screen.show(self._moment(stage))

    def _begin(self, stage: Stage) -> None:
        self.stage, self._began = stage, time.monotonic()
        if self._port:
            registry, self._metrics = CollectorRegistry(), StageMetrics(stage)
            registry.register(self._metrics)
            start_http_server(self._port, "127.0.0.1", registry)

    def _moment(self, stage: Stage) -> Moment:
        settings, run = stage.settings, stage.cluster.run
        now = min(stage.cluster.now, settings.seconds)
        speed = now / self._elapsed if now and self._elapsed else 1.0
        clients = "1 client" if settings.clients == 1 else f"{settings.clients} clients"
        phase = "in real time" if run.options.is_real else f"simulated at {speed:.1f}×"
        return Moment(
            scenario=settings.scenario,
            details=f"{clients}, seed {run.seed}",
            phase="only one client goes on" if stage.watch.is_silent else phase,
            seconds=settings.seconds,
            now=now,
            counted_until=now,
            servers=stage.servers,
            roles=stage.roles,
            faults=stage.faults,
            statistics=stage.statistics,
            backlog=stage.waiting,
        )

    def sum_up(self, ending: Ending, *, awaits_report: bool = False) -> None:
        """Prints the summary, and writes the page. If `awaits_report`, the caller will call `add_report` later."""
        if self.stage is None:  # a run that ends while its servers start has no figures
            return
        self._summary = self._print_summary(self.stage, ending)
        # Standard output cannot be rewritten, so there the page has to wait for its link to the failure.
        if not (awaits_report and self._page == STDOUT):
            self._publish(self._summary, None)

    def add_report(self, report: str, failure_page: Path | None) -> None:
        """Prints the `report` of a failure, and links the page to the failure's own page."""
        print(report, file=self.console.file)
        if self._summary is not None:
            self._publish(self._summary, failure_page)

    def _print_summary(self, stage: Stage, ending: Ending) -> Summary:
        summary = Summary.of(stage, ending)
        if self._lag > 1:
            slow_motion = f"This computer could not keep up, and needed {self._elapsed:.0f} s"
            summary.notes.append(f"{slow_motion}. The figures are the same.")
        if count := self._printed_count:
            kept = f"the last {_MOST_PRINTED_LINES:,}" if count > _MOST_PRINTED_LINES else "the output"
            summary.notes.append(
                f"Your code printed {count:,} line{'s' if count > 1 else ''}; the page ends with {kept}."
            )
        until = summary.outcome.seconds if ending.label == "PASSED" else summary.ended_at
        for row in _lines_of(summary, replace(self._moment(stage), now=until)):
            self.console.print(row)
        return summary

    def _publish(self, summary: Summary, failure_page: Path | None) -> None:
        """Writes the page, and says where it is."""
        try:
            self._page = self._page or _new_page(summary.outcome.settings["scenario"])
            url = "" if failure_page is None else _url_of(failure_page, self._page)
            write_output(self._page, page_html(summary, failure_url=url, printed=self._printed_lines))
        except OSError as error:
            self.console.print(Text(f"cannot write {name_of(self._page or _PAGES)}: {error.strerror}"), soft_wrap=True)
            return
        words = Text.assemble(("Charts of the run: ", "dim"), (name_of(self._page), "underline"))
        self.console.print(words, soft_wrap=True)


def _new_page(scenario: str) -> Path:
    """Creates an empty file for a page. Each run gets its own, even if several runs end at the same time."""
    _PAGES.mkdir(parents=True, exist_ok=True)
    for number in itertools.count(1):
        page = _PAGES / f"{scenario}-{number}.html"
        with contextlib.suppress(FileExistsError):
            page.touch(exist_ok=False)
            break
    return page


def _url_of(file: Path, page: Path) -> str:
    """Returns a relative link if possible, because a browser in Windows sees the files of WSL at other paths."""
    link = relative(file.resolve(), page.resolve().parent)
    return file.resolve().as_uri() if page == STDOUT or Path(link).is_absolute() else quote(os.fsencode(link))


def _lines_of(summary: Summary, moment: Moment) -> Iterator[Text]:
    ending = summary.ending
    label = f" {ending.label} ", f"bold reverse {_COLOUR_BY_LABEL.get(ending.label, 'yellow')}"
    # The report that follows a failure has the rest of a long verdict.
    detail = clauses(ending.detail)[0].removesuffix(";") if ending.label == "FAILED" else ending.detail
    yield from (line(), *overview(moment), line())
    yield Text.assemble(label, (f" {moment.scenario}: ", "bold"), detail)
    yield from (Text(summary.settings, "dim"), line())
    for table in summary.tables:
        yield from (*_table_lines(table), line())
    yield from (line(title.ljust(_TITLE_COLUMNS + 3), (text, "bold")) for title, text in summary.counts)
    yield line()
    faults = sorted(summary.outcome.happened, key=lambda fault: math.inf if fault.recovery is None else fault.recovery)
    if slowest_faults := faults[::-1][:_MOST_RECOVERIES]:
        yield from _table_lines(summary.recoveries(f"the slowest recoveries of {len(faults)}", slowest_faults))
        yield line((summary.footnote(slowest_faults), "dim"))
    yield from (Text(warning, "yellow") for warning in summary.warnings)
    yield from (Text(note, "dim") for note in summary.notes)


def _table_lines(table: Table) -> Iterator[Text]:
    title_width, *widths = (max(map(len, column)) for column in zip(table.heads, *table.rows, strict=True))
    for row in (table.heads, *table.rows):
        title = row[0].ljust(max(title_width, _TITLE_COLUMNS))
        cells = "".join(cell.rjust(width + 3) for cell, width in zip(row[1:], widths, strict=True))
        yield line((title + cells, "dim")) if row is table.heads else line(title, (cells, "bold"))
