"""What users of pytest see while many runs go on: on a terminal, and in a pipe."""

from __future__ import annotations

import contextlib
import itertools
import os
import pty
import re
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from tester.engine import progress_line
from tester.plugin.progress import RunsUnderPytest
from tester.plugin.run_times import RUN_TIMES
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process

TESTS = """
import pytest

@pytest.mark.parametrize("_", range(1))
def test_quick(raft_cluster, _):
    raft_cluster(servers=1)

def test_other(raft_cluster):
    raft_cluster(servers=1)"""


@pytest.fixture
def command(tmp_path, monkeypatch) -> list[str]:
    """Arguments that run pytest in tmp_path, which remembers what runs took."""
    (tmp_path / "test_lab.py").write_text(TESTS)
    (tmp_path / "pytest.ini").write_text("[pytest]\n")
    for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS", "PYTEST_CURRENT_TEST"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    return [f"--solution={ROOT}", "test_lab.py", "--runs=10", "--seed=1"]


def on_terminal(command: list[str], folder: Path) -> str:
    """What pytest shows on a terminal."""
    ours, theirs = pty.openpty()
    whole = [sys.executable, "-m", "pytest", *command]
    with subprocess.Popen(whole, cwd=folder, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        shown = b""
        with contextlib.suppress(OSError):  # Linux: the other end is closed
            while data := os.read(ours, 1 << 16):
                shown += data
        os.close(ours)
    assert process.returncode == 0, shown.decode()
    return re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", shown.decode())


@pytest.fixture
def piped(command, pytester, tmp_path, monkeypatch):
    """Gives what pytest prints into a pipe, with more arguments."""
    monkeypatch.chdir(tmp_path)

    def run(*arguments: str, expected: int = 0) -> str:
        result = run_in_process(pytester, *command, *arguments)
        assert result.ret == expected, result.stdout.str() + result.stderr.str()
        return result.stdout.str()

    return run


@pytest.mark.weekly
@pytest.mark.parametrize("workers", [0, 2])
def test_a_terminal_has_one_line_for_all_runs(command, tmp_path, workers):
    shown = on_terminal([*command, "-n", str(workers)], tmp_path)
    assert re.search(r"━ 0:\d\d:\d\d \d+ of 20 runs", shown)
    if not workers:  # then it changes with each run
        assert " 10 of 20 runs, all passed" in shown
        assert " 20 of 20 runs, all passed" in shown
    assert "...." not in shown
    assert "20 passed" in shown


@pytest.mark.slow
def test_a_few_runs_get_pytests_dots(piped):
    assert "...." in piped("-n0", "--runs=2")


@pytest.mark.slow
def test_a_session_that_keeps_nothing_remembers_nothing(piped, tmp_path):
    piped("-n0", "-p", "no:cacheprovider")
    assert not (tmp_path / RUN_TIMES).exists()
    piped("-n0")
    assert (tmp_path / RUN_TIMES).exists()


@pytest.mark.parametrize(
    ("maxfail", "estimates"),
    [(None, [", about 60 s left", ", about 30 s left"]), (2, ["", ""])],
    ids=["all runs", "--maxfail"],
)
def test_a_log_gets_plain_lines_with_an_estimate_unless_failures_may_end_the_session(monkeypatch, maxfail, estimates):
    monkeypatch.setattr(progress_line, "monotonic", itertools.count(0, 30).__next__)
    lines: list[str] = []
    reporter = SimpleNamespace(write_line=lines.append, flush=lambda: None, showfspath=None, isatty=lambda: False)
    reporter.ensure_newline = lambda: None
    config: Any = SimpleNamespace(pluginmanager=SimpleNamespace(getplugin=lambda _: reporter))
    config.option = SimpleNamespace(maxfail=maxfail)
    config.get_terminal_writer = lambda: SimpleNamespace(width_of_current_line=0)
    plugin = RunsUnderPytest(config, None, 1, is_summed_up=True)
    ids = [f"test_x.py::test_x[run{number}]" for number in range(3)]
    plugin.pytest_xdist_node_collection_finished(ids)
    plugin.pytest_runtest_logstart(ids[0])
    for node_id, failed in zip(ids, (False, True, False), strict=True):
        for when in ("setup", "call", "teardown"):
            report = SimpleNamespace(nodeid=node_id, when=when, duration=10.0, user_properties=[], skipped=False)
            report.failed = failed and when == "call"
            plugin.pytest_runtest_logreport(report)  # type: ignore[arg-type]
    assert lines == [
        f"1 of 3 runs, all passed{estimates[0]}",
        f"2 of 3 runs, 1 failed{estimates[1]}",
        "3 of 3 runs, 1 failed",
    ]


@pytest.mark.slow
def test_the_first_failure_of_a_test_is_told_at_once(piped, tmp_path):
    (tmp_path / "test_lab.py").write_text(TESTS + "\n    assert False, 'it broke'\n")
    before, _, _ = piped("-n0", expected=1).partition("= FAILURES =")
    assert before.count("fails with seed") == 1
    assert "\ntest_other fails with seed 1: it broke\n" in before


@pytest.mark.slow
@pytest.mark.parametrize("verbosity", [[], ["-q"], ["-v"]], ids=["default", "quiet", "verbose"])
def test_the_announcement_of_a_failure_begins_a_line(piped, tmp_path, verbosity):
    (tmp_path / "test_lab.py").write_text(f"{TESTS}\n    assert False, 'it broke'\n\ndef test_last(): pass")
    assert "\ntest_other fails with seed 1: it broke\n" in piped("-n0", "--runs=1", *verbosity, expected=1)


@pytest.mark.slow
def test_a_session_that_was_stopped_says_how_many_runs_were_made(piped, tmp_path):
    (tmp_path / "test_lab.py").write_text(TESTS + "\n    assert False\n")
    assert "\npytest stopped early, after 2 of 20 runs\n" in piped("-n0", "-x", expected=1)
    assert "stopped early" not in piped("-n0", "-k", "quick")


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [[], ["--runs=1"], ["-n2"]], ids=["a bar", "letters", "workers"])
def test_a_run_that_does_not_end_is_told_to_who_waits(command, tmp_path, arguments):
    (tmp_path / "conftest.py").write_text("import tester.plugin.progress\ntester.plugin.progress.LONG_S = 0.001\n")
    (tmp_path / "test_lab.py").write_text(TESTS + ".sleep(20)\n")
    shown = on_terminal([*command, "-n0", *arguments, "-k", "other"], tmp_path)
    assert "test_other is still running after 0.001 s; --timeout N stops a run after N s of real time, and" in shown


@pytest.mark.slow
@pytest.mark.parametrize("plugin", ["xdist", "terminal", "cacheprovider"])
def test_it_needs_no_other_plugin(piped, plugin):
    piped("-p", f"no:{plugin}")
