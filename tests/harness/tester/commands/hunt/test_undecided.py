"""A hunt goes on after a history that the checker cannot decide in time, and never counts such a run as passed."""

from __future__ import annotations

import re
import shlex

import pytest

from tester.commands.hunt.placements import Placements
from tester.commands.hunt.search import Hunt
from tester.commands.hunt.seeds import Seeds
from tester.commands.hunt.trials import Target, TrialResult
from tests.harness.own_pytest import run_in_process, run_tester
from tests.harness.tester.commands.hunt.fixed_cost import charge_each_run

STORM = Target("test_storm")
HARD = "many operations", "do fewer"


def test_undecided_runs_get_ever_less_of_the_budget():
    hunt, limits = Hunt([STORM], Seeds([STORM], 1), 100), []

    def make(trial, limit_s):
        limits.append(trial.longest_check_s)
        return TrialResult(undecided=HARD, cpu_s=trial.longest_check_s)

    hunt.search(make)
    assert limits[:6] == [10, 5, 2.5, 1.25, 1, 1]
    assert (hunt.finding, hunt.passed, hunt.targets) == (None, 0, [STORM])
    assert [trial.seed for trial, _, _ in hunt.undecided] == list(range(1, hunt.runs + 1))


def test_an_exhaustive_hunt_places_faults_in_an_undecided_run_but_is_not_finished():
    hunt = Hunt([STORM], strategy := Placements([STORM], 1, 1), 100)
    first = TrialResult(undecided=HARD, placements=(("fault", 0), ("fault", 1)))
    hunt.search(lambda trial, limit_s: TrialResult() if hunt.runs else first)
    assert (hunt.runs, hunt.passed, len(hunt.undecided)) == (3, 2, 1)
    assert (strategy.is_finished, strategy.has_untried) == (False, False)


COUNTER = """
class Server: ...

class Client:
    def add(self, amount):
        raise TimeoutError

    def read(self, answer):
        return answer
"""

TEST = """
from contextlib import suppress
from counter import Client, Server

class Counter:
    value = 0

    def add(self, amount):
        self.value += amount

    def read(self, answer):
        return self.value

def test_counter(own_cluster, lab_run):
    cluster = own_cluster(Server, 1)
    client, is_hard = cluster.client(Client), {is_hard}
    for power in range(40 * is_hard):
        with suppress(TimeoutError):
            client.add(2**power)
    client.read(-1 if is_hard or {is_wrong} else 0)
    cluster.assert_linearizable(Counter, timeout={timeout})
"""


@pytest.fixture
def hunt_in(pytester):
    """Hunts in a test whose history is too hard, or is wrong, under the given conditions."""

    def hunt_in(is_hard, *options, is_wrong="False", timeout=600):
        pytester.makepyfile(
            counter=COUNTER, test_counter=TEST.format(is_hard=is_hard, is_wrong=is_wrong, timeout=timeout)
        )
        return run_tester("hunt", "--seed", "1", "--no-shrink", *options)

    return hunt_in


@pytest.mark.slow
@pytest.mark.parametrize("processes", ["1", "2"])
def test_a_failure_is_found_after_an_undecided_run(hunt_in, processes, monkeypatch):
    charge_each_run(monkeypatch, cpu_s=0.25)
    code, printed = hunt_in("lab_run.seed <= 2", "--seconds", "5", "-n", processes, is_wrong="lab_run.seed == 4")
    assert code == 1, printed
    assert "fails with seed 4" in printed
    assert re.search(r"undecided: [12] runs? of test_counter", printed)


@pytest.mark.slow
def test_the_result_counts_undecided_runs_and_says_how_to_decide_them(hunt_in, pytester, monkeypatch):
    charge_each_run(monkeypatch, cpu_s=0.25)  # the hunt gets past the two hard runs on any machine
    code, printed = hunt_in("lab_run.seed in (1, 2)", "--seconds", "1.5", timeout=0.2)
    assert code == 0, printed
    assert re.search(r"nothing found in \d+ runs \(\d+ undecided\)", printed), printed
    assert re.search(r"40 of the 41 operations .*\n.*NoEffect", printed)
    replay = run_in_process(pytester, *shlex.split(re.search(r"for longer: pytest (.*)", printed)[1]))
    assert "cannot tell whether the history is linearizable" in replay.stdout.str()


@pytest.mark.slow
def test_a_hunt_that_decides_nothing_does_not_succeed(hunt_in):
    code, printed = hunt_in("True", "--seconds", "0.3")
    assert code == 2, printed
    assert "history timed out in every run" in printed
