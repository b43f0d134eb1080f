"""In CI, a test that cannot run because something is missing is an error. Elsewhere, that test is skipped."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.harness import skips
from tests.harness.conftest import ROOT

HEADER = "import unittest, pytest\nfrom tests.harness.skips import NotApplicable\n"
WAYS_TO_SKIP = {
    "in the test": "def test_it(): pytest.skip(REASON)",
    "in a fixture": "@pytest.fixture(scope='session')\ndef shell(): pytest.skip(REASON)\ndef test_it(shell): pass",
    "skip marker": "@pytest.mark.skip(reason=REASON)\ndef test_it(): pass",
    "skipif marker": "pytestmark = pytest.mark.skipif(True, reason=REASON)\ndef test_it(): pass",
    "whole file": "pytest.importorskip('no_such_package', reason=REASON)",
}


def run(pytester, code, *options):
    pytester.makepyfile(HEADER + code)
    return pytester.runpytest_inprocess("-pno:raftlab", "-pno:hypothesispytest", *options, plugins=[skips])


@pytest.mark.slow
@pytest.mark.parametrize(
    "code", [*WAYS_TO_SKIP.values(), "raise unittest.SkipTest(REASON)"], ids=[*WAYS_TO_SKIP, "unittest"]
)
def test_a_skip_is_an_error_only_with_strict_skips(pytester, code):
    code = code.replace("REASON", "'zsh is missing'")
    run(pytester, code).assert_outcomes(skipped=1)
    result = run(pytester, code, "--strict-skips")
    assert result.parseoutcomes() in ({"failed": 1}, {"errors": 1})
    assert result.ret in (pytest.ExitCode.TESTS_FAILED, pytest.ExitCode.INTERRUPTED)
    assert "zsh is missing" in result.stdout.str()


@pytest.mark.slow
@pytest.mark.parametrize("code", WAYS_TO_SKIP.values(), ids=WAYS_TO_SKIP)
def test_a_test_that_is_not_applicable_is_still_skipped(pytester, code):
    run(pytester, code.replace("REASON", "NotApplicable('one core')"), "--strict-skips").assert_outcomes(skipped=1)


@pytest.mark.slow
def test_an_expected_failure_is_not_a_skip(pytester):
    run(pytester, "@pytest.mark.xfail\ndef test_it(): assert 0", "--strict-skips").assert_outcomes(xfailed=1)


@pytest.mark.slow
def test_ci_fails_where_bubblewrap_is_installed_but_namespaces_are_refused(pytester, monkeypatch):
    pytester.makefile("", bwrap="#!/bin/sh\necho 'bwrap: Permission denied' >&2; exit 1").chmod(0o755)
    monkeypatch.setenv("PATH", str(pytester.path), prepend=os.pathsep)
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    tests = ROOT / "tests/harness/labrpc/sandbox/test_sandbox.py"

    result = pytester.runpytest_subprocess(
        "-ptests.harness.suite", "-pno:cacheprovider", "--strict-skips", "-n0", tests, "-k", "fork_server_sees"
    )

    assert (result.ret, "could not run" in result.stdout.str()) == (pytest.ExitCode.TESTS_FAILED, True)


@pytest.fixture
def commands_of(tmp_path):
    """A function that runs .ci/run or make in a copy, where they only print their commands and install nothing."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    shutil.copy(ROOT / "Makefile", tmp_path)
    (tmp_path / "tests/harness").mkdir(parents=True)
    (tmp_path / "tests/harness/pythons.py").touch()
    programs = tmp_path / ".venv/bin"
    programs.mkdir(parents=True)
    scripts = {"make": f'"{shutil.which("make")}" --dry-run "$@"', "pytest": 'echo pytest "$@"', "apt-get": ""}
    for name, script in scripts.items():
        (programs / name).write_text(f"#!/bin/sh\n{script}\n")
        (programs / name).chmod(0o755)
    (programs / "python3").symlink_to(sys.executable)

    def commands(*command):
        variables = {**os.environ, "PATH": f"{programs}{os.pathsep}{os.environ['PATH']}"}
        return subprocess.check_output(command, cwd=tmp_path, env=variables, text=True).replace("\\\n", "")

    return commands


@pytest.mark.slow
def test_ci_runs_lint_but_a_plain_make_test_does_not(commands_of):
    for check in ("mypy", "ruff check"):
        assert (check in commands_of("bash", ".ci/run"), check in commands_of("make", "test")) == (True, False)


@pytest.mark.slow
def test_ci_runs_all_tests_with_strict_skips_but_a_plain_make_does_not(commands_of):
    def are_strict(*command):
        return ["--strict-skips" in line for line in re.findall(r"pytest .*--seed.*", commands_of(*command))]

    assert are_strict("bash", ".ci/run") == [True, True, True, True]
    assert are_strict("make", "test", "test-slow") == [False, False, False]
