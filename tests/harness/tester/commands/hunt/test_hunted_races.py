"""A hunt detects races, shows their harm, and lists those that did none."""

from __future__ import annotations

import re
import shlex

import pytest

from labrpc.wire.frames import StalledLine
from tester.clusters.run import Options, Plan
from tester.commands.hunt.search import Hunt
from tester.commands.hunt.seeds import Seeds
from tester.commands.hunt.trials import Target, TrialResult
from tester.engine.attempt import execute
from tester.engine.run_spec import RunSpec
from tester.report.saved.folder import kept
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process, run_tester

TICKETS = """
import threading, time

class Tickets:
    def sell(self):
        self.sold = sold = 0
        def buy(delay):
            nonlocal sold
            time.sleep(delay)
            {variable} += 1
        threads = [threading.Thread(target=buy, args=(delay,)) for delay in (0.1, 0.11)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return {variable}
"""

TEST = """
from tickets import Tickets

def test_tickets(own_cluster):
    # The seed stalls threads only at locks, so no seed alone loses the update.
    assert own_cluster(Tickets, 1, stalls="locks").server(0).sell() >= {least}
"""


def repeated(pytester, label, printed, *more):
    return run_in_process(pytester, *shlex.split(re.search(rf"{label} +pytest (.*)", printed)[1]), *more)


@pytest.mark.slow
@pytest.mark.parametrize(("variable", "more"), [("self.sold", "--shrink"), ("sold", "--no-shrink")])
def test_stalls_at_the_racing_line_make_a_failure_that_replays(pytester, variable, more):
    pytester.makepyfile(tickets=TICKETS.format(variable=variable), test_tickets=TEST.format(least=2))
    code, printed = run_tester("hunt", "--seed", "1", "--seconds", "20", more)
    assert code == 1, printed
    assert "stalled at the race in tickets.py:9" in printed
    digest = kept(pytester.path)[0].failure.journal_hash
    assert f"hash {digest}" in repeated(pytester, "replay", printed, "-v").stdout.str()


@pytest.mark.slow
def test_a_race_without_harm_is_listed_once_with_a_command(pytester):
    pytester.makepyfile(tickets=TICKETS.format(variable="self.sold"), test_tickets=TEST.format(least=1))
    code, printed = run_tester("hunt", "--seed", "1", "--seconds", "0.5")
    assert (code, printed.count("to see it again")) == (0, 1), printed
    repeated(pytester, "to see it again:", printed).assert_outcomes(failed=1)


def test_the_detector_gets_few_runs_but_the_one_with_a_rare_branch():
    targets, checked = [Target("test_storm")], []

    def make(trial, _):
        if trial.detects_races:
            checked.append(trial.seed)
        return TrialResult(cost=2000, cpu_s=1, branches=frozenset({0, int(trial.seed == 77)}))

    Hunt(targets, Seeds(targets, 1), 200).search(make)
    assert 77 in checked
    assert 5 < len(checked) < 20


@pytest.mark.slow
@pytest.mark.parametrize("schedule", ["uniform", "pct"])
def test_the_recorded_decisions_repeat_a_run_with_a_stalled_line(schedule):
    def made(plan):
        with execute(RunSpec("test_re_election", 1, Options(schedule=schedule), plan)) as attempt:
            assert attempt.error is None
            return attempt.run.journal_hash, {(each.stream, each.number): each.value for each in attempt.run.decisions}

    source = (ROOT / "raft" / "raft.py").read_text()
    line = source.count("\n", 0, source.index("with self.mu", source.index("def append_entries"))) + 1
    stalled, decisions = made(Plan(recorded=True, stalled_line=StalledLine("raft/raft.py", line)))
    assert made(Plan(decisions, calm=True))[0] == stalled != made(Plan())[0]
