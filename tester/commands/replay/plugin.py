"""The pytest plugin behind `tester replay`, loaded with `-p` in the process that runs the test.

    a run that passes   --> prints that it passes, and also saves its journal and its timeline
    --replay-until T    --> ends the run at T, and shows the state of every server
    --replay-break B    --> opens pdb in that server, while all others stand still
    --replay-record N   --> records what host N receives and does, for `labrpc.analysis.replay.recorded_inbox`

It replaces pytest's own output. Users do not set these options themselves: `tester.commands.replay.command` does.
"""

from __future__ import annotations

import contextlib
import dataclasses
from pathlib import Path
from typing import Any

import pytest

from labrpc.analysis.replay.debugger import Break
from labrpc.analysis.replay.recorded_inbox import InboxHead, RecordingMachines, this_python
from labrpc.base.decision_ledger import Ledger
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.errors import RunLimitExceeded, UsageError
from labrpc.virtual.step_machine import StepMachines
from tester.base.shell_words import quoted
from tester.clusters.run import Options, Plan, Run
from tester.commands.replay.breakpoints import parse_break
from tester.commands.replay.request import HARNESS_FAULT
from tester.commands.replay.stopped_run import stopped_run_text
from tester.engine.attempt import Attempt, attempt
from tester.engine.debugged_run import DebuggedRun, LeftDebugger
from tester.engine.interrupts import lift_wall_limit
from tester.engine.status import Status
from tester.plugin import unproven_passes
from tester.plugin.collected_test import PytestTest
from tester.plugin.conclusion import conclude
from tester.plugin.options import SETTINGS
from tester.plugin.prompt import without_prompts
from tester.plugin.report import wants_colour
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.saved.folder import write_run


@dataclasses.dataclass
class _Flags:
    folder: Path
    until_ns: int | None
    breaks: list[Break]
    record: str | None
    world: str
    quiet: bool


_ROUNDED_NS = 1_000_000
"""The largest rounding error of a time in a report. Reports give times to the millisecond or finer."""

_flags_key = pytest.StashKey[_Flags]()
_exit_key = pytest.StashKey[int]()


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("replay", "tester replay")
    group.addoption("--replay-folder", help="Save the run's journal and timeline in this folder.")
    group.addoption("--replay-until", type=int, help="Stop the run at this virtual time, in nanoseconds.")
    group.addoption(
        "--replay-break",
        action="append",
        default=[],
        help="Open pdb at this breakpoint. Use the same format as for `tester replay --break`.",
    )
    group.addoption("--replay-record", help="Record everything that this server or client receives.")
    group.addoption(
        "--replay-world", default="", help="The run's options, in the form in which the recording stores them."
    )
    group.addoption("--replay-graded-hash", help="Say whether the run's journal has this hash, as a graded run had.")
    group.addoption("--replay-quiet", action="store_true", help="Print the result of the run on a single line.")


def pytest_configure(config: pytest.Config) -> None:
    option = config.option
    flags = _Flags(
        folder=Path(option.replay_folder),
        until_ns=option.replay_until,
        breaks=[parse_break(text) for text in option.replay_break],
        record=option.replay_record,
        world=option.replay_world,
        quiet=option.replay_quiet,
    )
    config.stash[_flags_key] = flags


class _ReplayedRun(DebuggedRun):
    """A run that `tester replay` can debug, record or end early. Only the test's last cluster is recorded."""

    def __init__(self, seed: int, options: Options, plan: Plan, flags: _Flags) -> None:
        until = plan if flags.until_ns is None else dataclasses.replace(plan, longest_s=flags.until_ns / 1e9)
        super().__init__(seed, options, plan=until, breaks=flags.breaks, stops=flags.record is None)
        self._flags = flags
        self.recorder: RecordingMachines | None = None

    def machines(self, ledger: Ledger | None = None) -> StepMachines:
        factory = super().machines(ledger)
        if self._flags.record is not None:
            factory = self.recorder = RecordingMachines(factory, self._flags.record)
        return factory

    @property
    def stopped_at_until(self) -> bool:
        """Whether the last cluster ended because of `--replay-until`, rather than the test's own time limit."""
        until = self._flags.until_ns
        if until is None or not self.clusters:
            return False
        coordinator = self.clusters[-1].coordinator
        return isinstance(coordinator.failure, RunLimitExceeded) and coordinator.now > until

    @property
    def failed_at_until(self) -> bool:
        """Whether the run failed at the time given to `--replay-until`, allowing for the rounding in reports."""
        until = self._flags.until_ns
        if until is None or not self.clusters or self.clusters[-1].coordinator.failure is None:
            return False
        return 0 <= until - self.clusters[-1].coordinator.now <= _ROUNDED_NS


class _Inspected:
    """Wraps a test. Before its servers shut down, the wrapper saves the recorded inbox and prints their state."""

    def __init__(self, test: PytestTest, flags: _Flags) -> None:
        self._test, self._flags, self.name = test, flags, test.name

    def attempt(self, run: Any) -> BaseException | None:
        config, flags = self._test.item.config, self._flags
        with contextlib.nullcontext() if flags.record is None else without_prompts(config):
            error = self._test.attempt(run)
        _save_inbox(self._test.item, run, flags)
        if flags.until_ns is not None and (run.stopped_at_until or run.failed_at_until):
            at = min(run.clusters[-1].coordinator.now, flags.until_ns)
            _say(config, stopped_run_text(run.clusters[-1], at, colour=wants_colour(config)))
        return error


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: pytest.Item) -> bool:
    """Makes the run, and prints its result. A run that the user has stopped does not count as a failure."""
    config, test = item.config, PytestTest.of(item)
    flags, settings = config.stash[_flags_key], config.stash[SETTINGS]
    plan = settings.plan()
    run = _ReplayedRun(settings.seed, settings.options, plan, flags)
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    with attempt(_Inspected(test, flags), run) as made:
        made.test, run.plan = test, plan  # a repetition is not inspected, and goes on to its own end
        title = f"{item.name} with seed {run.seed}"
        if isinstance(made.error, LeftDebugger):
            _say(config, f"you quit {title} at {run.clusters[-1].now:.6f} s, before the run ended\n")
        elif run.stopped_at_until:
            _say(config, f"{title} was stopped at {(flags.until_ns or 0) / 1e9:g} s, as you asked\n")
        else:
            _say(config, _result(test, made, title, flags))
            _print_what_was_not_reached(config, run, flags)
            _compare_with_graded_run(config, run)
            if made.error is not None:
                item.session.testsfailed += 1
            if made.status is Status.SKIPPED:
                item.session.stash[_exit_key] = pytest.ExitCode.NO_TESTS_COLLECTED
            elif made.status is Status.HARNESS:
                item.session.stash[_exit_key] = (
                    pytest.ExitCode.USAGE_ERROR if isinstance(made.error, UsageError) else HARNESS_FAULT
                )
    return True


def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.config.stash[_flags_key].breaks:
        lift_wall_limit()  # a mark on the test may have set one


def _save_inbox(item: pytest.Item, run: _ReplayedRun, flags: _Flags) -> None:
    if run.recorder is None or flags.record is None:
        return
    if not run.recorder.records:
        _say(item.config, f"there are {_names(run.clusters[-1].coordinator.hosts)}\n")
        return
    head = InboxHead(
        test=item.name,
        seed=run.seed,
        host=flags.record,
        world=flags.world,
        python=this_python(),
        project=run.options.project,
    )
    run.recorder.save(flags.folder / f"server-{flags.record}.inbox", head)


def _result(test: PytestTest, made: Attempt, title: str, flags: _Flags) -> str:
    if made.status is Status.SKIPPED:
        return f"{title} is skipped: {made.skipped}\n"
    if made.error is not None:
        return (
            f"{title} fails: {Verdict.of(made.error)}\n" if flags.quiet else f"{str(conclude(test, made)).rstrip()}\n"
        )
    if flags.quiet:
        return f"{title} passes\n"
    if not made.run.clusters:
        return f"{test.item.name} passes; it has no cluster, so there is no timeline\n"
    return _passed(made.run, test.item, flags)


def _passed(run: Run, item: pytest.Item, flags: _Flags) -> str:
    """Saves the journal and timeline of a passed run. Returns a message with the result and the folder."""
    cluster = run.clusters[-1]
    lines = [
        f"{item.name} passes with seed {run.seed}: {cluster.now:.6f} s of virtual time, {len(cluster.journal)} "
        f"events, hash {run.journal_hash}",
        *(f"warning: {text}" for text in run.warnings),
        *unproven_passes.warning(unproven_passes.properties_of(PytestTest.of(item), run)),
    ]
    try:
        flags.folder.mkdir(parents=True, exist_ok=True)
        evidence = Evidence(run, None, item.name)
        report = Report.of(evidence)
        write_run(flags.folder, evidence, dataclasses.replace(report, facts={**report.facts, "verdict": "it passes"}))
        lines.append(f"the run's journal and timeline are in {flags.folder}; open {flags.folder / 'timeline.html'}")
        if report.printed:
            lines.append(f"to see what the servers printed, run: tester logs {quoted(flags.folder)}")
        lines += report.omissions.lines()
    except OSError as error:
        lines.append(f"cannot save the run: {error}")
    return "\n".join(lines) + "\n"


def _print_what_was_not_reached(config: pytest.Config, run: _ReplayedRun, flags: _Flags) -> None:
    if not run.clusters:
        return
    cluster, debugged = run.clusters[-1], run.debugged
    if flags.until_ns is not None:
        _say(config, f"the run ended at {cluster.now:.6f} s, before it reached --until {flags.until_ns / 1e9:g}\n")
    hosts = cluster.coordinator.hosts
    for stop in debugged.missed if debugged is not None else ():
        known = stop.host in hosts
        why = f"the run ended at {cluster.now:.6f} s" if known else f"there are only {_names(hosts)}"
        _say(config, f"not reached: {stop}; {why}\n")


def _compare_with_graded_run(config: pytest.Config, run: Run) -> None:
    graded_hash = config.option.replay_graded_hash
    if graded_hash and graded_hash == run.journal_hash:
        _say(config, "this run has exactly the events of the graded run\n")
    elif graded_hash:
        _say(config, "this run differs from the graded run; has raftlab or the test changed since the grading?\n")


def _names(hosts: list[str]) -> str:
    return ", ".join(map(host_title, hosts))


def _say(config: pytest.Config, text: str) -> None:
    terminal: Any = config.pluginmanager.getplugin("terminalreporter")
    terminal.ensure_newline()
    terminal.write(text, flush=True)


# ------------------------------------------------------------------ in place of pytest's own output


def pytest_collectreport(report: pytest.CollectReport) -> None:
    if report.failed:
        print(str(report.longrepr).rstrip())


@pytest.hookimpl(trylast=True)
def pytest_sessionfinish(session: pytest.Session) -> None:
    session.exitstatus = session.stash.get(_exit_key, session.exitstatus)
