"""What a student gets on Gradescope if `tester grade` does not finish. A stand-in plays that command's process."""

from __future__ import annotations

import contextlib
import json
import signal
import subprocess
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from tester.course.grading.grades_database import Store
from tester.engine.interrupts import STOPPED
from tester.instructor.autograders import gradescope_run
from tester.instructor.autograders.gradescope_zip import AutograderSettings
from tests.harness.courses import rules_in
from tests.harness.tester.course import short_parts
from tests.harness.tester.course.handed_in import GOOD, make_folder
from tests.harness.tester.course.made_up import HARNESS, PASSED, outcomes, submission
from tests.harness.tester.instructor.autograders.gradescope_format import assert_is_gradescope


@pytest.fixture
def results_after(tmp_path, monkeypatch):
    """Returns results.json after a grading that ends with `code`, having stored the `statuses` of each test's runs."""
    short_parts.choose(monkeypatch, short_parts.TWO)
    settings = json.dumps(AutograderSettings(parts=("2A",), runs=2).as_json()).encode()
    make_folder(tmp_path / "source", {"settings.json": settings, "course.toml": b"", "secret": b"0123456789abcdef"})
    make_folder(tmp_path / "submission", GOOD)
    work, rules = submission(gradescope_run.NAME), rules_in(None, parts=["2A"], runs=2).tests

    def run(code, statuses):
        found = [it for rule, runs in zip(rules, statuses, strict=True) for it in outcomes(work.digest, rule, runs)]

        def grade(command, limit_s, folder):
            if found:
                with Store(Path(command[command.index("--out") + 1])) as store:
                    store.begin([work], [each.job for each in found], parts=["2A"], suite="s", seeds="hidden x")
                    for each in found:
                        store.add(each)
            return code

        monkeypatch.setattr(gradescope_run, "_run_with_timeout", grade)
        gradescope_run.main([str(tmp_path)])
        results = json.loads((tmp_path / "results" / "results.json").read_bytes())
        assert_is_gradescope(results)
        return results

    return run


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "statuses", "why"),
    [
        (STOPPED, [[PASSED], []], "time ran out after 1 of 4 runs"),
        (1, [[PASSED, HARNESS], [HARNESS, HARNESS]], "could complete only 1 of 4 runs"),
    ],
    ids=["time limit", "harness errors"],
)
def test_an_unfinished_grading_is_scored_by_its_finished_runs(results_after, capsys, code, statuses, why):
    results = results_after(code, statuses)
    assert (results["score"], [test["score"] for test in results["tests"]]) == (10, [10, 0])
    assert why in results["output"]
    assert "1 test had no finished run" in results["output"]
    assert results["extra_data"]["raftlab"]["final"] is False
    assert "provisional" in results["output"]
    assert "`tester grade` on the export" in capsys.readouterr().out


@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "statuses", "why"),
    [(STOPPED, [[], []], "before anything was graded"), (3, [[PASSED], []], "exit code 3")],
    ids=["stopped at once", "crashed"],
)
def test_a_grading_that_has_crashed_or_not_begun_gives_no_score(results_after, code, statuses, why):
    results = results_after(code, statuses)
    assert "score" not in results
    assert why in results["output"]


GOES_ON = subprocess.TimeoutExpired("tester grade", 1)


@pytest.mark.parametrize(
    ("waits", "signals", "code"),
    [
        ([2], [], 2),
        ([GOES_ON, 0], [signal.SIGTERM], 0),
        ([GOES_ON, -signal.SIGTERM], [signal.SIGTERM], STOPPED),
        ([GOES_ON, GOES_ON, -signal.SIGKILL], [signal.SIGTERM, signal.SIGKILL], STOPPED),
    ],
    ids=["ends in time", "finishes at the limit", "dies of SIGTERM", "ignores SIGTERM"],
)
def test_a_grading_that_the_time_limit_ends_counts_as_stopped(tmp_path, monkeypatch, waits, signals, code):
    sent = []
    process = SimpleNamespace(pid=None, wait=Mock(side_effect=waits), send_signal=sent.append)
    monkeypatch.setattr("subprocess.Popen", lambda *_, **__: contextlib.nullcontext(process))
    monkeypatch.setattr("os.killpg", lambda _, number: sent.append(number))

    assert gradescope_run._run_with_timeout([], 1, tmp_path) == code
    assert sent == signals


@pytest.mark.slow
def test_deep_folders_do_not_make_the_autograder_fail(results_after, tmp_path):
    subprocess.run(["mkdir", "-p", tmp_path / "submission" / ("a/" * 1200)], check=True)

    results = results_after(STOPPED, [[PASSED], []])

    assert results["score"] == 10
