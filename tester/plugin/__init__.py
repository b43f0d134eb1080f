"""The pytest plugin: seeds, runs, modes, and the report of a failing run.

    pytest -m 2A                                  one run of each test of part 2A, under a fresh seed
    pytest -m 2A --runs 100                       100 seeds, on all cores
    pytest 'tests/…::test_re_election' --seed 7   that run again, event for event
    pytest -m 2A --servers processes              each server in a process of its own: the same runs
    pytest -m 2A --clock real                     on real threads and real time: no two runs are the same
    pytest -m 2A --runs 100 --shrink              of a run that fails, the few faults and decisions that it needs

Run k (from 0) of a test has seed S + k, where S is --seed. Test ids carry the run's number, never the seed, so that
editors and xdist collect the same ids each time.
"""

from __future__ import annotations

import contextlib
import functools
import signal
import threading
import warnings
from collections import Counter
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from labrpc.host_base import HostBase
from raftlab.settings import HAS_OWN_SERVERS_ONLY, add_settings
from tester.attempts import interrupts
from tester.attempts.attempt import Attempt
from tester.attempts.debugged_run import DebuggedRun, LeftDebugger
from tester.attempts.slow_machine import judge_fairly
from tester.failures import likeness
from tester.failures.folder import FOLDER
from tester.failures.later_symptoms import later_symptoms
from tester.histories.history_file import save_history
from tester.mapreduce_cluster import MapReduceCluster
from tester.own.find_project import ProjectSettings
from tester.own_cluster import OwnCluster
from tester.parts import PARTS
from tester.plugin import determinism, points
from tester.plugin.code_under_test import own_code
from tester.plugin.collected_test import PytestTest
from tester.plugin.options import Settings, add_options, settings_of
from tester.plugin.path_options import find_settings_again
from tester.plugin.progress import follow_runs
from tester.plugin.prompt import at_the_tests_line, in_lab_tests, on_terminal
from tester.plugin.report import (
    ATTEMPT,
    EXPLAINED,
    Explained,
    nothing_known,
    pytest_runtest_makereport,  # noqa: F401  pytest finds the hook here
    wants_colour,
)
from tester.plugin.spread_runs import FEWEST_RUNS, order_in_rounds, spread
from tester.raft_cluster import RaftCluster
from tester.run import Options, Run
from tester.service_cluster import KVCluster, ReplicatedKVCluster, RSMCluster, WithClerks
from tester.shard_cluster import ShardCluster
from tester.shrink.progress import ShrinkProgress
from tester.shrink.run import CannotShrink, shrink_run
from tester.shrink.shrunk_run_file import ShrunkRun
from tester.terminal_encoding import replace_what_cannot_be_shown
from tester.timeline.decisions_in_words import tell_how_many

__all__ = ["MAKE_RUN", "LabWarning", "run_of"]

MAKE_RUN = pytest.StashKey[type[Run]]()
"""In a config's stash: the class of its runs, if it is not `DebuggedRun`."""

_settings_key = pytest.StashKey[Settings]()
_lift_key = pytest.StashKey[Any]()


class LabWarning(UserWarning):
    """What the lab warns of in the code under test."""


def run_of(item: pytest.Item) -> Run | None:
    """The run of a test that is on; None of one that has none."""
    attempt = item.stash.get(ATTEMPT, None)
    return None if attempt is None else attempt.run


# ------------------------------------------------------------------ command line, header, summary


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    config = pluginmanager.get_plugin("pytestconfig")
    if isinstance(config, pytest.Config):
        find_settings_again(config)
    add_options(parser, FOLDER)
    add_settings(parser)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_cmdline_main(config: pytest.Config) -> Generator[None, Any, Any]:
    spread(config)
    return (yield)


def pytest_configure(config: pytest.Config) -> None:
    replace_what_cannot_be_shown()
    HostBase.has_terminal = not hasattr(config, "workerinput")
    for name, title in PARTS.items():
        config.addinivalue_line("markers", f"{name}: part {name}, {title}")
    config.addinivalue_line("markers", "points(n): what a graded test is worth")
    try:
        config.stash[_settings_key] = settings_of(config)
    except (UsageError, OSError) as error:
        raise pytest.UsageError(str(error)) from None
    follow_runs(config, config.stash[_settings_key])


def pytest_report_header(config: pytest.Config) -> list[str]:
    settings = config.stash[_settings_key]
    options = settings.options
    schedule = "" if options.schedule == Options.schedule else f"; schedule {options.schedule}"
    times = "one run" if settings.runs == 1 else f"{settings.runs} runs"
    mode = f"{options.clock} clock, servers as {options.servers}{schedule}"
    if config.stash.get(HAS_OWN_SERVERS_ONLY, False):
        return [f"raftlab: --seed {settings.seed}; {times} of each test with a cluster; {mode}"]
    return [
        f"raftlab: --seed {settings.seed}; {times} of each graded test; {mode}",
        f"code under test: {options.solution or own_code()}; judged by the lab in {Path(__file__).parents[2]}",
    ]


def pytest_collection_finish(session: pytest.Session) -> None:
    config = session.config
    if not session.items and not session.testscollected and config.invocation_params.dir != config.rootpath:
        reporter = config.pluginmanager.getplugin("terminalreporter")
        if reporter is not None:
            reporter.write_line(f"the lab's tests are found from {config.rootpath}: run pytest there")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    points.mark_points(items)
    if config.stash[_settings_key].runs >= FEWEST_RUNS:
        order_in_rounds(items)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> Generator[None, None, None]:
    """Has pytest report the first of the runs that fail alike; then says how many there are, and the points."""
    settings = terminalreporter.config.stash[_settings_key]
    failed = terminalreporter.stats.get("failed", ())
    kinds = likeness.tell_apart(likeness.reported(failed)) if settings.runs > 1 else {}
    for kind in (kind for found in kinds.values() for kind in found):
        for each in kind.runs[1:]:
            each.source._pdbshown = True  # pytest's own mark of what was shown already, and is not shown again
    if kinds:
        terminalreporter.reportchars = terminalreporter.reportchars.replace("f", "")
    yield
    ended = (each for outcome in ("passed", "failed") for each in terminalreporter.stats.get(outcome, ()))
    runs = Counter(likeness.test_of(each) for each in ended if each.when == "call")
    for line in likeness.summary(kinds, runs) if kinds else ():
        terminalreporter.write_line(line)
    for line in points.summary(terminalreporter.stats, settings.options.clock):
        terminalreporter.write_line(line)


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    runs = metafunc.config.stash[_settings_key].runs
    if "run_number" in metafunc.fixturenames and runs > 1:
        metafunc.parametrize("run_number", range(runs), ids=[f"run{number}" for number in range(runs)])


# ------------------------------------------------------------------ fixtures


@pytest.fixture
def run_number() -> int:
    """Which run of its test this is, from 0; --runs makes more than one."""
    return 0


@pytest.fixture
def lab_run(request: pytest.FixtureRequest, run_number: int) -> Iterator[Run]:
    """This test's run: its seed, its options, its clusters."""
    config = request.config
    settings, test = config.stash[_settings_key], PytestTest(request.node)
    replayed = settings.replayed
    if replayed is not None and replayed.test not in (test.name, test.name.partition("-")[0]):
        raise UsageError(f"--shrunk {config.option.shrunk} is a run of {replayed.test}, not of {test.name}")
    make_run = config.stash.get(MAKE_RUN, None) or functools.partial(
        DebuggedRun, terminal=functools.partial(on_terminal, config)
    )
    run = make_run(settings.seed + run_number, settings.options, plan=None if replayed is None else replayed.plan())
    request.node.stash[ATTEMPT] = Attempt(test, run)
    with interrupts.deferred(run), in_lab_tests(config):
        yield run
        run.close()


@pytest.fixture
def own_cluster(lab_run: Run, request: pytest.FixtureRequest) -> Any:
    """Starts servers of a class of one's own: `own_cluster(Replica, 3)`; see `tester.own_cluster.OwnCluster`."""
    config = request.config
    packages, imports = (
        tuple(" ".join(config.getini(name)).replace(",", " ").split())
        for name in ("raftlab_packages", "raftlab_imports")
    )
    settings = ProjectSettings(config.rootpath, packages, imports, request.module.__name__)
    return functools.partial(OwnCluster, lab_run, settings=settings)


@pytest.fixture
def mapreduce_cluster(lab_run: Run) -> Any:
    """Starts the coordinator and the storage of a job: `mapreduce_cluster(files, job="count", reduces=3)`."""
    _skip_without("mapreduce", lab_run)
    return functools.partial(MapReduceCluster, lab_run)


@pytest.fixture
def raft_cluster(lab_run: Run) -> Any:
    """Builds a Raft cluster: `raft_cluster(servers=3, reliable=True)`."""

    return functools.partial(RaftCluster, lab_run)


@pytest.fixture
def kv_cluster(lab_run: Run) -> Any:
    """Builds one key/value server and room for clients: `kv_cluster(reliable=True)`."""
    return functools.partial(KVCluster, lab_run)


@pytest.fixture
def rsm_cluster(lab_run: Run) -> Any:
    """Builds a replicated counter: `rsm_cluster(servers=3, max_raft_state=-1)`."""
    return functools.partial(RSMCluster, lab_run)


@pytest.fixture
def replicated_kv_cluster(lab_run: Run) -> Any:
    """Builds the replicated key/value service: `replicated_kv_cluster(servers=5, max_raft_state=-1)`."""
    return functools.partial(ReplicatedKVCluster, lab_run)


@pytest.fixture
def shard_cluster(lab_run: Run) -> Any:
    """Builds the sharded store, with group 1 at work: `shard_cluster(groups=3, max_raft_state=-1)`."""
    _skip_without("shardkv", lab_run)
    return functools.partial(ShardCluster, lab_run)


def _skip_without(package: str, run: Run) -> None:
    """A solution of parts 2 to 4 is whole without the packages of the other parts."""
    if not any(file.startswith(f"{package}/") for file in run.options.bundle().files.values()):
        pytest.skip(f"the code under test has no {package}/")


# ------------------------------------------------------------------ running


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, Any, Any]:
    error: Exception | None = None
    result = None
    try:
        result = yield
    except LeftDebugger:
        pytest.exit("Quitting debugger")  # in pytest's own words
    except pytest.exit.Exception:
        raise
    except Exception as raised:
        error = raised
    attempt = item.stash.get(ATTEMPT, None)
    if attempt is not None:
        attempt.error = error
        item.user_properties.append(("seed", str(attempt.run.seed)))
        if attempt.run.clusters:
            _look_at(item, attempt)
        error = attempt.error
    if error is not None:
        raise error
    return result


def _look_at(item: pytest.Item, attempt: Attempt) -> None:
    """What is done with a run at its end, beside its report."""
    run, option = attempt.run, item.config.option
    if run.options.is_real:
        run.close()  # its servers would run on; and what does not end is a warning
        warning = judge_fairly(attempt)
        if warning:
            warnings.warn(LabWarning(warning), stacklevel=1)
    _keep_journals(item, run)
    if option.check_determinism:
        _check_determinism(item, run)
    if attempt.error is None:
        for text in run.warnings:
            item.warn(LabWarning(text))
        return
    item.stash[EXPLAINED] = known = nothing_known(item)
    if option.shrink:
        _shrink(item, attempt, known)
    if not run.options.is_real:
        known.symptoms = later_symptoms(attempt)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_exception_interact(node: pytest.Item, call: pytest.CallInfo[Any]) -> Generator[None, Any, Any]:
    """Has --pdb open in the test."""
    with at_the_tests_line(call) if ATTEMPT in node.stash else contextlib.nullcontext():
        return (yield)


def pytest_enter_pdb() -> None:
    interrupts.lift_wall_limit()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, Any, Any]:
    try:
        return (yield)
    finally:  # pytest keeps every item to the end of the session: not its run with it
        attempt = item.stash.get(ATTEMPT, None)
        if attempt is not None:
            del item.stash[ATTEMPT]
            attempt.run.discard()


def _shrink(item: pytest.Item, attempt: Attempt, known: Explained) -> None:
    """Makes the attempt's run the smallest one that fails like it."""
    config, run = item.config, attempt.run
    budget = config.stash[_settings_key].budget
    with _uncaptured(config), ShrinkProgress(_progress_console(config), attempt.test.name, run.seed) as progress:
        try:
            shrunk = shrink_run(attempt, budget=budget, on_try=progress.tried)
        except CannotShrink as reason:
            known.not_shrunk = str(reason)
            return
    attempt.error, known.shrunk = shrunk.error, shrunk
    counts = tell_how_many(shrunk.before, shrunk.after)
    facts = {"of": counts, "before": len(shrunk.before), "after": len(shrunk.after), "runs": shrunk.runs}
    for name, value in {**facts, "seconds": f"{shrunk.seconds:.1f}"}.items():
        item.user_properties.append((f"shrunk_{name}", str(value)))
    folder = config.invocation_params.dir / ".raftlab" / "shrunk"
    known.shrunk_file = folder / f"{attempt.test.name}-{run.seed}.json"
    kept = ShrunkRun(attempt.test.name, run.seed, shrunk.decisions, len(shrunk.before), run.options.schedule)
    kept.save(known.shrunk_file)


def _uncaptured(config: pytest.Config) -> contextlib.AbstractContextManager[None]:
    capture: Any = config.pluginmanager.getplugin("capturemanager")
    return contextlib.nullcontext() if capture is None else capture.global_and_fixture_disabled()


def _progress_console(config: pytest.Config) -> Console | None:
    """Where progress is shown: on stderr, and not by one of several workers."""
    if hasattr(config, "workerinput"):
        return None
    return Console(stderr=True, no_color=not wants_colour(config), highlight=False)


def _keep_journals(item: pytest.Item, run: Run) -> None:
    item.user_properties.append(("journal_hash", run.journal_hash))
    item.user_properties.append(("virtual_seconds", f"{sum(cluster.now for cluster in run.clusters):.6f}"))
    folder = item.config.option.journal
    if folder is not None:
        test = PytestTest(item).name
        for number, cluster in enumerate(run.clusters):
            name = determinism.JOURNAL_FILE.format(test=test, seed=run.seed, number=number)
            with (Path(folder) / name).open("wb") as file:
                cluster.journal.write(file)
            if isinstance(cluster, WithClerks):
                save_history((Path(folder) / name).with_suffix(".history.jsonl"), "kv", cluster.clerks.history)


def _check_determinism(item: pytest.Item, run: Run) -> None:
    root = item.config.rootpath
    arguments = PytestTest(item).arguments(run, root, nothing_known(item).shrunk_file)
    again = determinism.journal_of_replay(arguments, root)
    for cluster, journal in zip(run.clusters, again, strict=False):
        difference = determinism.first_difference(cluster.journal, journal)
        if difference:
            raise AssertionError(f"seed {run.seed} is not the same run twice: {difference}")
    if len(again) != len(run.clusters):
        raise AssertionError(f"seed {run.seed} made {len(run.clusters)} clusters, and {len(again)} the second time")


# ------------------------------------------------------------------ pytest-timeout: wall time


@pytest.hookimpl(tryfirst=True, optionalhook=True)
def pytest_timeout_set_timer(item: pytest.Item, settings: Any) -> bool | None:
    if ATTEMPT not in item.stash and "lab_run" not in getattr(item, "fixturenames", ()):
        return None
    if threading.current_thread() is not threading.main_thread() or not hasattr(signal, "SIGALRM"):
        return None
    item.stash[_lift_key] = interrupts.limit_wall_time(settings.timeout)
    return True


@pytest.hookimpl(tryfirst=True, optionalhook=True)
def pytest_timeout_cancel_timer(item: pytest.Item) -> bool | None:
    lift = item.stash.get(_lift_key, None)
    if lift is None:
        return None
    del item.stash[_lift_key]
    lift()
    return True
