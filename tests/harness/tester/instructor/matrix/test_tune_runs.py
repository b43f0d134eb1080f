"""`tester tune-runs`: its estimates against numerical integration and brute force, and the command on made-up runs."""

from __future__ import annotations

import itertools
import math
import random
from pathlib import Path

import pytest
from typer.testing import CliRunner

from labrpc.base.verdict import ASSERTION
from tester.base import stored_files
from tester.cli import app
from tester.course.rules.run_counts import TunedPart
from tester.course.runs.jobs_and_outcomes import Task
from tester.engine.result import Result
from tester.instructor.matrix import run_missing
from tester.instructor.matrix.failure_rates import Rate
from tester.instructor.matrix.run_allocation import CatchModel, allocate, chance_to_pass
from tester.instructor.matrix.tune_runs import is_held_out
from tests.harness.tester.instructor.matrix.matrix_workers import answer_with

MUTANT = """\
part = "2A"
title = "is made up"
misconception = "None."
section = "§5"
file = "raft/rules.py"
before = "return servers // 2 + 1"
after = "return servers // 2 + 1  # <{}>"
"""
TUNING, HELD_OUT = ([name for name in "abcdefghijklmnop" if is_held_out(name) == half] for half in (False, True))


@pytest.mark.parametrize(("rate", "runs"), [(Rate(4, 1), 1), (Rate(1, 19), 20), (Rate(4, 7), 5)])
def test_the_chance_to_pass_is_the_mean_over_the_posterior(rate, runs):
    density = {p: p ** (rate.failed - 0.5) * (1 - p) ** (rate.passed - 0.5) for p in (n / 9000 for n in range(1, 9000))}
    mean = sum(weight * (1 - p) ** runs for p, weight in density.items()) / sum(density.values())
    assert chance_to_pass(rate, runs) == pytest.approx(mean, rel=0.001)


@pytest.mark.parametrize("seed", range(5))
def test_no_other_runs_catch_more_in_the_same_time(seed):
    rng = random.Random(seed)
    cpu_s = {test: rng.uniform(0.2, 2) for test in "abc"}
    model = CatchModel(cpu_s, [{rng.choice("abc"): Rate(rng.randint(1, 4), rng.randint(0, 16))} for _ in range(6)])

    def cost(runs: dict[str, int]) -> float:
        return sum(cpu_s[test] * runs[test] for test in runs)

    def caught(runs: dict[str, int]) -> float:
        return sum(model.gain(test, {test: run}) for test in runs for run in range(runs[test]))

    found = allocate(model, cpu_s, least=dict.fromkeys("abc", 2), most=8, share=0.6, budgeted="abc")

    assert 0 <= 0.6 * cost(dict.fromkeys("abc", 8)) - cost(found) < max(cpu_s.values())
    others = (dict(zip("abc", each, strict=True)) for each in itertools.product(range(2, 9), repeat=3))
    assert math.isclose(caught(found), max(caught(runs) for runs in others if cost(runs) <= cost(found)))


def test_a_run_is_worth_less_if_another_test_catches_the_same_mutant():
    model = CatchModel("abc", [{"a": Rate(2, 8), "b": Rate(2, 8)}])
    alone, beside = ({"a": 3, "b": runs, "c": 3} for runs in (0, 20))
    assert model.gain("a", alone) > model.gain("a", beside) > model.gain("c", beside) > 0


@pytest.fixture
def made(monkeypatch, tmp_path) -> list[tuple[str, str, int]]:
    """(mutant, test, seed) of the runs so far. Each mutant fails one test, under the multiples of a number."""
    failures = {
        TUNING[0]: ("test_initial_election", 1),
        TUNING[1]: ("test_idle", 7),
        HELD_OUT[0]: ("test_idle", 1010),
        HELD_OUT[1]: ("test_deaf_leader", 1015),
        HELD_OUT[2]: ("test_idle", 5000),
    }
    monkeypatch.chdir(tmp_path)
    Path("few").mkdir()
    for name in failures:
        Path("few", f"{name}.toml").write_text(MUTANT.format(name), encoding="utf-8")
    runs = []

    def answer(task: Task) -> Result:
        name = next((name for name in failures if f"<{name}>".encode() in task.files["raft/rules.py"]), "")
        runs.append((name, task.job.test, task.job.seed))
        test, period = failures.get(name, ("", 1))
        fails = task.job.test == test and task.job.seed % period == 0
        return Result(verdict=ASSERTION.broken("no") if fails else None, cpu_s=0.5)

    answer_with(monkeypatch, answer)
    monkeypatch.setattr(run_missing, "_check_code", lambda *_: None)
    return runs


def tuned(file: str) -> TunedPart:
    done = CliRunner().invoke(app, ["tune-runs", "--folder=few", "--share=0.25", f"--out={file}"])
    assert done.exit_code == 0, done.output
    return stored_files.load(Path(file), dict[str, TunedPart])["2A"]


@pytest.mark.smoke("tester tune-runs")
def test_runs_come_from_one_half_and_are_tried_on_the_other(made):
    part = tuned("first.toml")

    runs = {name: test.runs for name, test in part.tests.items()}
    assert runs["test_idle"] >= 10
    assert 3 == min(runs.values()) <= runs["test_deaf_leader"] <= 4
    assert sum(runs.values()) == 5 * len(runs)
    assert (part.mutants, part.caught, part.caught_by_equal_runs) == (3, 1, [(3, 0), (5, 0), (20, 2)])
    assert not {seed for name, _, seed in made if name in TUNING} & {seed for name, _, seed in made if name in HELD_OUT}
    assert [seed for name, _, seed in made if name == TUNING[0]] == [1, 2, 3]
    assert tuned("second.toml") == part
    assert len(set(made)) == len(made)


def test_a_dash_gets_the_table_alone(made):
    assert CliRunner().invoke(app, ["tune-runs", "--folder=few", "--share=0.25", "--out=./-"]).exit_code == 0
    done = CliRunner().invoke(app, ["tune-runs", "--folder=few", "--share=0.25", "--out=-"])
    assert (done.exit_code, done.stdout_bytes) == (0, Path("-").read_bytes())


def test_a_table_is_never_overwritten(made):
    Path("used.toml").write_text("in use")
    done = CliRunner().invoke(app, ["tune-runs", "--folder=few", "--out=used.toml"])
    assert "choose a new name" in f"{done.output}{done.exception}"
    assert (Path("used.toml").read_text(), made) == ("in use", [])
