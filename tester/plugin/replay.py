"""The pytest plugin behind `tester replay`, loaded by `-p tester.plugin.replay` in the process that runs the test.

    a run that passes   --> says so, and keeps its journal and its timeline as well
    --replay-until T    --> ends the run at T, and shows the state of every server
    --replay-break B    --> opens pdb in that server, while all others stand still
    --replay-record N   --> records what host N receives and does, for `labrpc.virtual.recorded_inbox`

It replaces pytest's own output. Users do not set these options themselves: `tester.tools.replay.command` does.
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest

from labrpc.base.decision_ledger import Ledger
from labrpc.base.host_names import host_title
from labrpc.errors import HarnessError, RunLimitExceeded
from labrpc.virtual.debugger import Break
from labrpc.virtual.recorded_inbox import InboxHead, RecordingMachines, this_python
from labrpc.virtual.step_machine import StepMachines
from tester.clusters.cluster import Cluster
from tester.clusters.run import Options, Plan, Run
from tester.engine.debugged_run import DebuggedRun, LeftDebugger
from tester.engine.interrupts import lift_wall_limit
from tester.plugin import MAKE_RUN, run_of
from tester.plugin.output import SILENT
from tester.plugin.prompt import without_prompts
from tester.plugin.report import wants_colour
from tester.report.failures.evidence import Evidence
from tester.tools.replay.breakpoints import parse_break
from tester.tools.replay.request import HARNESS_FAULT
from tester.tools.replay.stopped_run import standstill_text

__all__: list[str] = []


@dataclasses.dataclass
class _Wishes:
    """What the command line asks for, and the run that does it."""

    folder: Path
    until_ns: int | None
    breaks: list[Break]
    record: str | None
    world: str
    quiet: bool
    run: _ReplayedRun | None = None
    done: str = ""
    """How the run ended if not by itself: the student left the debugger, or it stopped at `until_ns`."""


_ROUNDED_NS = 1_000_000
"""Reports give times in thousandths of a second or finer."""

_wishes_key = pytest.StashKey[_Wishes]()


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("replay", "tester replay")
    group.addoption("--replay-folder", help="where to keep what there is to look at")
    group.addoption("--replay-until", type=int, help="virtual ns at which to stop")
    group.addoption("--replay-break", action="append", default=[], help="where to stop in pdb")
    group.addoption("--replay-record", help="the host to record")
    group.addoption("--replay-world", default="", help="the run's options, as the recorded file names them")
    group.addoption("--replay-quiet", action="store_true", help="say what the run came to in one line")


def pytest_configure(config: pytest.Config) -> None:
    option = config.option
    wishes = _Wishes(
        folder=Path(option.replay_folder),
        until_ns=option.replay_until,
        breaks=[parse_break(text) for text in option.replay_break],
        record=option.replay_record,
        world=option.replay_world,
        quiet=option.replay_quiet,
    )
    config.stash[_wishes_key], config.stash[SILENT] = wishes, True

    class Replayed(_ReplayedRun):
        def __init__(self, seed: int, options: Options | None = None, *, plan: Plan | None = None) -> None:
            super().__init__(seed, options, plan=plan, wishes=wishes)

    config.stash[MAKE_RUN] = Replayed


class _ReplayedRun(DebuggedRun):
    """A run with a debugger, a recorder, or an earlier end. If the test has several clusters, the last is recorded."""

    def __init__(self, seed: int, options: Options | None = None, *, plan: Plan | None = None, wishes: _Wishes) -> None:
        self._own_plan = plan or Plan()
        until_s = self._own_plan.longest_s if wishes.until_ns is None else wishes.until_ns / 1e9
        plan = dataclasses.replace(self._own_plan, longest_s=until_s)
        super().__init__(seed, options, plan=plan, breaks=wishes.breaks, stops=wishes.record is None)
        self._wishes = wishes
        self.recorder: RecordingMachines | None = None
        wishes.run = self

    def machines(self, ledger: Ledger | None = None) -> StepMachines:
        factory = super().machines(ledger)
        if self._wishes.record is not None and not self.is_repeated:
            factory = self.recorder = RecordingMachines(factory, self._wishes.record)
        return factory

    @contextlib.contextmanager
    def aside(self, plan: Plan) -> Iterator[None]:
        """Runs another plan temporarily, without the debugger and the recorder, and up to its own end."""
        with super().aside(dataclasses.replace(plan, longest_s=self._own_plan.longest_s)):
            yield

    @property
    def stopped_at_until(self) -> bool:
        """Whether `--replay-until` ended the last cluster, and not the test's own time limit."""
        until = self._wishes.until_ns
        if until is None or not self.clusters:
            return False
        coordinator = self.clusters[-1].coordinator
        return isinstance(coordinator.failure, RunLimitExceeded) and coordinator.now > until

    @property
    def failed_at_until(self) -> bool:
        """Whether the run failed at the moment of `--replay-until`, as reports round it."""
        until = self._wishes.until_ns
        if until is None or not self.clusters or self.clusters[-1].coordinator.failure is None:
            return False
        return 0 <= until - self.clusters[-1].coordinator.now <= _ROUNDED_NS


@pytest.hookimpl(wrapper=True, trylast=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, Any, Any]:
    """A run that ended because the user asked for it is no failure. This must be the innermost wrapper."""
    wishes = item.config.stash[_wishes_key]
    if wishes.breaks:
        lift_wall_limit()  # a mark on the test may have set one
    result = None
    try:
        with contextlib.nullcontext() if wishes.record is None else without_prompts(item.config):
            result = yield
    except LeftDebugger:
        wishes.done = f"left at {_seconds(wishes)} s, before its end"
    except Exception:
        run = wishes.run
        if run is None or not run.stopped_at_until:
            if run is not None and run.failed_at_until:
                cluster = run.clusters[-1]
                _say(item.config, standstill_text(cluster, cluster.coordinator.now, colour=wants_colour(item.config)))
            raise
        assert wishes.until_ns is not None
        wishes.done = f"stopped at {wishes.until_ns / 1e9:g} s, as you asked"
        _say(item.config, standstill_text(run.clusters[-1], wishes.until_ns, colour=wants_colour(item.config)))
    finally:
        _save_inbox(item, wishes)
    return result


def _save_inbox(item: pytest.Item, wishes: _Wishes) -> None:
    run = wishes.run
    if run is None or run.recorder is None or wishes.record is None:
        return
    if not run.recorder.records:
        _say(item.config, f"there are {_names(run.clusters[-1].coordinator.hosts)}\n")
        return
    head = InboxHead(
        test=item.name,
        seed=run.seed,
        host=wishes.record,
        world=wishes.world,
        python=this_python(),
        project=run.options.project,
    )
    run.recorder.save(wishes.folder / f"server-{wishes.record}.inbox", head)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Prints the result of the run when its report is complete. This must be the outermost wrapper."""
    result = yield
    if call.excinfo is not None and isinstance(call.excinfo.value, HarnessError):
        item.session.stash[_fault_key] = True
    if call.when == "call" or result.failed:
        _conclude(item, result)
    return result


_fault_key = pytest.StashKey[bool]()


def _conclude(item: pytest.Item, result: pytest.TestReport) -> None:
    config = item.config
    wishes = config.stash[_wishes_key]
    run = run_of(item)
    cluster = run.clusters[-1] if run is not None and run.clusters else None
    title = f"{item.name} under seed {run.seed}" if run is not None else item.name
    if result.skipped:
        _say(config, f"{title} is skipped: {result.longrepr[2] if isinstance(result.longrepr, tuple) else ''}\n")
    elif result.failed and wishes.quiet:
        _say(config, f"{title} fails: {str(result.longrepr).strip().partition(os.linesep)[0]}\n")
    elif result.failed:
        _say(config, f"{str(result.longrepr).rstrip()}\n")
    elif wishes.done:
        _say(config, f"{title} was {wishes.done}\n")
    elif wishes.quiet:
        _say(config, f"{title} passes\n")
    elif run is None or cluster is None:
        _say(config, f"{item.name} passes; it has no cluster, so there is nothing to look at\n")
    else:
        _say(config, _passed(run, cluster, item, wishes))
    _conclude_wishes(config, wishes, cluster)


def _passed(run: Run, cluster: Cluster, item: pytest.Item, wishes: _Wishes) -> str:
    """Keeps the run, and returns the text that says so and names the folder."""
    lines = [
        f"{item.name} passes under seed {run.seed}: "
        f"{cluster.now:.6f} s of virtual time, {len(cluster.journal)} events, hash {run.journal_hash}",
        *(f"warning: {text}" for text in run.warnings),
    ]
    try:
        wishes.folder.mkdir(parents=True, exist_ok=True)
        evidence = Evidence(run, None, item.name)
        evidence.keep(wishes.folder, facts={**evidence.facts, "verdict": "it passes"})
        lines.append(f"its journal and timeline are in {wishes.folder}; to look at: {wishes.folder / 'timeline.html'}")
    except OSError as error:
        lines.append(f"it could not be kept: {error}")
    return "\n".join(lines) + "\n"


def _conclude_wishes(config: pytest.Config, wishes: _Wishes, cluster: Cluster | None) -> None:
    """Prints which breakpoints or end time the run did not reach."""
    if cluster is None or wishes.done:
        return
    if wishes.until_ns is not None:
        _say(config, f"it ended at {cluster.now:.6f} s, before {wishes.until_ns / 1e9:g} s\n")
    debugged = wishes.run.debugged if wishes.run is not None else None
    hosts = cluster.coordinator.hosts
    for each in debugged.missed if debugged is not None else ():
        known = each.host in hosts
        why = f"the run ended at {cluster.now:.6f} s" if known else f"there are only {_names(hosts)}"
        _say(config, f"not reached: {each}; {why}\n")


def _names(hosts: list[str]) -> str:
    return ", ".join(map(host_title, hosts))


def _seconds(wishes: _Wishes) -> str:
    clusters = wishes.run.clusters if wishes.run is not None else []
    return f"{clusters[-1].now:.6f}" if clusters else "0"


def _say(config: pytest.Config, text: str) -> None:
    terminal: Any = config.pluginmanager.getplugin("terminalreporter")
    terminal.ensure_newline()
    terminal._tw.write(text, flush=True)


# ------------------------------------------------------------------ in place of pytest's own output


def pytest_report_teststatus() -> tuple[str, str, str]:
    return "", "", ""  # no letter for the test, and no line in the summary


def pytest_collectreport(report: pytest.CollectReport) -> None:
    if report.failed:
        print(str(report.longrepr).rstrip())


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    if session.stash.get(_fault_key, False):
        session.exitstatus = HARNESS_FAULT
