"""Many runs take all cores by themselves, unless somebody has said otherwise or needs the terminal."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from raftlab.labs import WHEELS
from tester.engine.graded import graded_tests
from tester.engine.worker_count import worker_count
from tester.parts import TABLE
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
    "shrink": False,
    "check_determinism": False,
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


def workers(folder: Path, *paths: str, saves_times: bool = True, **changes: object) -> object:
    """How many workers xdist would start, with these options in place of `WANTED`."""
    option = SimpleNamespace(**{**WANTED, **changes})
    config = SimpleNamespace(
        option=option,
        args=paths or ["tests/labs"],
        pluginmanager=SimpleNamespace(has_plugin=lambda name: saves_times),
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


@pytest.fixture
def lab(tmp_path, monkeypatch) -> Path:
    """A lab in which part 2A is short, and parts 2B and 2C are long. Its files lack the long part 4A."""
    (tmp_path / "tests" / "labs").mkdir(parents=True)
    (tmp_path / WHEELS).mkdir()
    for name, seconds in {"2A": 6, "2B": 30, "2C": 30, "4A": 30}.items():
        monkeypatch.setitem(TABLE, name, replace(TABLE[name], seed_s=seconds))
    for name in ("2a", "2b", "2c"):
        (tmp_path / "tests" / "labs" / f"test_{name}_part.py").touch()
    return tmp_path


@pytest.mark.parametrize(
    ("paths", "changes", "expected"),
    [
        ([], {}, 4),
        (["."], {}, 4),
        (["tests/labs/test_2b_part.py"], {}, 4),
        ([], {"markexpr": "2a or 2b"}, 4),
        ([], {"markexpr": "2A", "runs": "3"}, 4),
        ([], {"markexpr": "2A"}, None),
        ([], {"markexpr": "4A"}, None),
        ([], {"markexpr": "not 2B"}, None),
        ([], {"markexpr": "secret and (2A or 2B or 2C)"}, None),
        (["tests/labs/test_2a_part.py"], {"markexpr": "2B"}, None),
        (["tests/labs/test_2b_part.py::test_one"], {}, None),
        (["tests/mine"], {}, None),
        ([], {"keyword": "backup"}, None),
        ([], {"lf": True}, None),
        ([], {"maxfail": 1}, None),
        ([], {"shrink": True}, None),
        ([], {"saves_times": False}, None),
    ],
    ids=str,
)
def test_the_first_session_gets_workers_if_it_runs_long_parts_as_a_whole(lab, paths, changes, expected):
    assert workers(lab, *paths, **{"runs": "1", **changes}) == expected


def test_the_tests_that_a_course_adds_do_not_count_as_a_whole_part(lab):
    (lab / WHEELS).rmdir()
    assert workers(lab, runs="1") is None


def test_the_measured_time_replaces_the_estimate(lab, monkeypatch):
    monkeypatch.setattr(spread_runs, "selection_of", lambda _: "the same tests")
    times = RunTimes(lab / RUN_TIMES, "virtual", lab)
    times.add("test_of_missing_code", 0.01, passed=False, seed=1)
    times.save("the same tests")

    assert workers(lab, runs="1") is None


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
