"""Many runs take all cores by themselves, unless somebody has said otherwise or needs the terminal."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from tester.engine.graded import graded_tests
from tester.engine.worker_count import worker_count
from tester.plugin import spread_runs
from tester.plugin.run_times import RUN_TIMES, RunTimes

WANTED = {
    "runs": "100",
    "clock": "virtual",
    "numprocesses": None,
    "tx": [],
    "collectonly": False,
    "usepdb": False,
    "trace": False,
    "capture": "fd",
    "shrunk": None,
    "solution": None,
    "verbose": 0,
    "help": False,
    "watch": False,
    "markexpr": "",
    "keyword": "",
    "file_or_dir": [],
    "deselect": None,
    "servers": "threads",
    "maxschedchunk": None,
}


def workers(folder: Path, **changes: object) -> object:
    """How many workers xdist would start, with these options in place of `WANTED`."""
    option = SimpleNamespace(**{**WANTED, **changes})
    config = SimpleNamespace(
        option=option,
        rootpath=folder,
        invocation_params=SimpleNamespace(dir=folder),
    )
    spread_runs.spread(config)  # type: ignore[arg-type]
    return option.numprocesses


@pytest.fixture(autouse=True)
def four_cores(monkeypatch):
    monkeypatch.setattr(spread_runs, "worker_count", lambda: 4)


def test_a_hundred_runs_take_all_cores(tmp_path):
    assert workers(tmp_path) == 4


@pytest.mark.parametrize(
    "changes",
    [
        {"runs": "9"},
        {"runs": "many"},
        {"clock": "real"},
        {"collectonly": True},
        {"usepdb": True},
        {"trace": True},
        {"capture": "no"},
        {"shrunk": "run.json"},
        {"help": True},
        {"watch": True},
    ],
    ids=str,
)
def test_what_needs_one_process_has_one(tmp_path, changes):
    assert workers(tmp_path, **changes) is None


@pytest.mark.parametrize(
    ("durations", "expected"), [([60], None), ([60, 1], None), ([1, 1], None), ([5, 5], 4), ([1] * 6, 4)], ids=str
)
def test_a_few_runs_get_workers_only_if_workers_would_have_saved_time(tmp_path, monkeypatch, durations, expected):
    monkeypatch.setattr(spread_runs, "selection_of", lambda _: "the same tests")
    times = RunTimes(tmp_path / RUN_TIMES, "virtual", tmp_path)
    for number, seconds in enumerate(durations):
        times.add(f"test_{number}", seconds, passed=True, seed=1)
    times.save("the same tests")

    assert workers(tmp_path, runs="1") == expected


def test_n_decides(tmp_path):
    assert workers(tmp_path, numprocesses=0) == 0
    assert workers(tmp_path, numprocesses=3) == 3


def test_a_breakpoint_in_the_code_under_test_needs_the_terminal(tmp_path):
    code = tmp_path / "raft" / "raft.py"
    code.parent.mkdir()
    code.write_text("# breakpoint() was here\n")
    assert workers(tmp_path) == 4
    code.write_text("def start():\n    breakpoint()\n")
    assert workers(tmp_path) is None
    assert workers(tmp_path / "elsewhere", solution=str(tmp_path)) is None


@pytest.mark.slow
def test_every_test_has_its_first_run_before_any_has_its_second(run_pytest):
    listed = run_pytest("--runs", "10", "--collect-only", "-q").outlines[:20]
    tests, numbers = zip(*(line.rpartition("::")[2].removesuffix("]").split("[run") for line in listed), strict=True)
    known = [test.name for test in graded_tests("2A")]
    assert list(tests) == (known * 3)[:20]
    assert list(map(int, numbers)) == sorted(map(int, numbers))


@pytest.mark.slow
def test_runs_on_many_cores_are_those_of_one_process(run_pytest):
    options = ("-k", "initial_election", "--runs", "10", "--seed", "3")
    spread, alone = (run_pytest(*options, spread=spread) for spread in (True, False))
    for result in (spread, alone):
        result.assert_outcomes(passed=10)
    assert ("workers" in spread.stdout.str()) == (worker_count() > 1)
    assert "workers" not in alone.stdout.str()
    lived = [line for line in alone.outlines if "virtual" in line]
    assert lived
    assert lived == [line for line in spread.outlines if "virtual" in line]
