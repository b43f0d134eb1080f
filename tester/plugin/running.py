"""The hooks around one test: what is done with its run at the end, and its limit of wall time."""

from __future__ import annotations

import contextlib
import threading
import warnings
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest
from rich.console import Console

from tester.clusters.run import Run
from tester.clusters.service_cluster import WithClerks
from tester.engine import interrupts
from tester.engine.attempt import Attempt
from tester.engine.debugged_run import LeftDebugger
from tester.engine.slow_machine import judge_fairly
from tester.judge.histories.history_file import save_history
from tester.plugin import determinism
from tester.plugin.collected_test import PytestTest
from tester.plugin.options import SETTINGS
from tester.plugin.prompt import at_the_tests_line
from tester.plugin.report import ATTEMPT, EXPLAINED, Explained, nothing_known, wants_colour
from tester.report.failures.second_run import second_run
from tester.report.timeline.decisions_in_words import tell_how_many
from tester.tools.shrink.progress import ShrinkProgress
from tester.tools.shrink.run import CannotShrink, shrink_run
from tester.tools.shrink.shrunk_run_file import ShrunkRun

__all__ = ["LabWarning", "shrunk_file"]

_lift_key = pytest.StashKey[Any]()
_breached_key = pytest.StashKey[set[str]]()


class LabWarning(UserWarning):
    """What the lab warns of in the code under test."""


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
    replayed = item.config.stash[SETTINGS].replayed
    if replayed is not None and replayed.has_test_changed:
        text = f"{replayed.test} has changed since {option.shrunk} was shrunk, so this may be another run"
        item.warn(LabWarning(f"{text}; find the failure again with --runs 20 --shrink"))
    if attempt.error is None:
        _warn(item, run)
        return
    item.stash[EXPLAINED] = known = nothing_known(item)
    if option.shrink:
        _shrink(item, attempt, known)
    known.second = second_run(attempt, records=not option.no_recording)


def _warn(item: pytest.Item, run: Run) -> None:
    """A breach's text has its host and time, so pytest cannot group them. Each line of code warns once a session."""
    warned = item.config.stash.setdefault(_breached_key, set())
    known = {each.text for cluster in run.clusters for each in cluster.coordinator.breaches if each.place in warned}
    warned.update(each.place for each in run.breaches)
    for text in run.warnings:
        if text not in known:
            item.warn(LabWarning(text))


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
    budget = config.stash[SETTINGS].budget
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
    known.shrunk_file = shrunk_file(config, attempt.test.name, run.seed)
    kept = ShrunkRun(
        attempt.test.name,
        run.seed,
        shrunk.decisions,
        len(shrunk.before),
        run.options.schedule,
        run.options.breaches_fail,
    )
    kept.save(known.shrunk_file)


def shrunk_file(config: pytest.Config, test: str, seed: int) -> Path:
    """Where the shrunk run of a test is kept."""
    return config.invocation_params.dir / ".raftlab" / "shrunk" / f"{test}-{seed}.json"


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
                history = (Path(folder) / name).with_suffix(".history.jsonl")
                save_history(history, cluster.clerks.model_name, cluster.clerks.history)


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
    if threading.current_thread() is not threading.main_thread():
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
