"""The tools as programs: `python -m tests.tools.NAME`, and the `make` targets that start them."""

from __future__ import annotations

import json
import os
import subprocess
import sys

import pytest

from tests.harness.conftest import ROOT

TOOLS = ("mutants", "false_alarms", "gallery")
ONE_MUTANT = "mutants", "leader-silent-at-first", "--runs=1", "-n1", "--no-reports"


@pytest.fixture
def run(tmp_path):
    def run_tool(tool: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-m", f"tests.tools.{tool}", *arguments]
        environment = {**os.environ, "PYTHONPATH": str(ROOT)}
        return subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    return run_tool


@pytest.mark.parametrize("tool", TOOLS)
def test_the_make_target_starts_the_tool(tool):
    recipe = subprocess.check_output(["make", "--dry-run", tool.replace("_", "-")], cwd=ROOT, text=True)
    assert f"python -m tests.tools.{tool}" in recipe


@pytest.mark.slow
@pytest.mark.parametrize("tool", TOOLS)
def test_a_usage_error_is_one_line_and_exit_code_2(run, tool):
    """`make mutants` accepts exit code 1, which a traceback would have."""
    done = run(tool, "no-such-name")
    [line] = done.stderr.splitlines()
    assert (done.returncode, "no-such-name" in line) == (2, True)


@pytest.mark.slow
def test_a_dash_gets_the_json_alone(run):
    done = run(*ONE_MUTANT, "--json", "-")
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout)["rates"] == {"2A": {"mutants": 1, "caught": 1}}


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", [ONE_MUTANT, ("false_alarms", "reference", "--part=1A", "--runs=1", "-n1")], ids=TOOLS[:2]
)
def test_a_dash_gets_the_page_alone(run, tmp_path, command):
    done = run(*command, "--out", "-")
    assert done.returncode == 0, done.stderr
    assert run(*command, "--out", "page.md").returncode == 0
    assert done.stdout == (tmp_path / "page.md").read_text(encoding="utf-8")
