"""Shows a scenario to its user: on the screen and to Prometheus while it runs, and afterwards as a page."""

from __future__ import annotations

import time
from pathlib import Path

from prometheus_client import CollectorRegistry, start_http_server
from rich.console import Console
from rich.text import Text

from labrpc.base.output_paths import STDOUT, name_of
from tester.scenario.outcome import Outcome
from tester.scenario.report import write_report
from tester.scenario.screen import Moment, Screen
from tester.tools.scenario.metrics import StageMetrics
from tester.tools.scenario.stage import Stage
from tester.tools.scenario.summary import outcome_of, summary, verdict_so_far

__all__ = ["Viewer"]

_CATCH_UP_SECONDS = 0.5
"""A run that has fallen behind the wall clock makes up for at most this much time. Otherwise it would race."""


class Viewer:
    """Watches one run. If `is_paced`, it holds the run back to the wall clock. With `port` 0, it serves no metrics."""

    def __init__(self, *, is_paced: bool, port: int, page: Path) -> None:
        self._is_paced, self._port, self._page = is_paced, port, page
        self.console = Console(highlight=False, stderr=page == STDOUT)
        self.screen = Screen(self.console)
        self.stage: Stage | None = None
        self._metrics: StageMetrics | None = None
        self._began = self._elapsed = 0.0
        self._lag = 0.0
        """The wall time that the run has lost for good, because this computer could not keep up."""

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
        return Moment(
            scenario=settings.scenario,
            details=f"{clients}, seed {run.seed}",
            phase="in real time" if run.options.is_real else f"simulated at {speed:.1f}×",
            seconds=settings.seconds,
            now=now,
            counted_until=now,
            servers=stage.servers,
            roles=stage.roles,
            faults=stage.faults,
            statistics=stage.statistics,
            backlog=stage.waiting,
        )

    def sum_up(self, *, was_stopped: bool) -> None:
        """Prints the summary of a run that has passed, or that the user has stopped, and writes its page."""
        if (stage := self.stage) is None or stage.load_began is None:
            return
        verdict = verdict_so_far(stage, is_checked=not was_stopped)
        outcome = outcome_of(stage, verdict)
        if self._lag > 1:
            slow_motion = f"This computer could not keep up, and needed {self._elapsed:.0f} s"
            outcome.notes.append(f"{slow_motion}. The figures are the same.")
        label = (" STOPPED ", "bold reverse yellow") if was_stopped else (" PASSED ", "bold reverse green")
        facts = f"no rule broken; {verdict.detail}" if verdict.kept else verdict.detail
        self.console.print(Text.assemble(label, (f" {stage.settings.scenario}: ", "bold"), facts))
        for row in summary(stage, outcome, self._moment(stage)):
            self.console.print(row)
        self.write_page(outcome)

    def write_page(self, outcome: Outcome) -> None:
        try:
            self._page.parent.mkdir(exist_ok=True)
            write_report(outcome, self._page)
        except OSError as error:
            self.console.print(Text(f"cannot write {name_of(self._page)}: {error.strerror}"), soft_wrap=True)
            return
        words = f"Seed {outcome.settings['seed']}. Charts of the run: "
        self.console.print(Text.assemble((words, "dim"), (name_of(self._page), "underline")), soft_wrap=True)
