"""The project's own suite: its tiers, its smoke tests, and the variables that its tests get."""

import re

import pytest
import typer.main

from kvraft.cli import make_app
from tester import cli
from tests.harness import shell_variables, tiers
from tests.harness.conftest import ROOT

TESTS = """
import pytest

def test_plain():
    pass

@pytest.mark.smoke("tester demo")
def test_smoke():
    pass

@pytest.mark.slow(but=["a"])
@pytest.mark.exhaustive(but=["a", "b*"])
@pytest.mark.parametrize("case", ["a", "b1", "c"])
def test_cases(case):
    pass
"""


def run(pytester, *arguments):
    options = "-pno:raftlab", "-pno:hypothesispytest", "-Wignore::pytest.PytestUnknownMarkWarning"
    return pytester.runpytest_inprocess("-v", *options, *arguments, plugins=[tiers])


@pytest.mark.parametrize(
    ("tier", "names"),
    [("quick", ["plain", "smoke", "cases[a]"]), ("slow", ["cases[b1]"]), ("exhaustive", ["cases[c]"])],
)
def test_each_test_is_in_one_tier(pytester, tier, names):
    pytester.makepyfile(TESTS)
    assert re.findall(r"::test_(\S+) PASSED", run(pytester, "--tier", tier).stdout.str()) == names


def test_an_exception_that_names_no_case_is_refused(pytester):
    pytester.makepyfile(TESTS.replace('"b1"', '"renamed"'))
    result = run(pytester, "--tier", "quick")
    assert (result.ret, "test_cases[b*]" in result.stderr.str()) == (pytest.ExitCode.USAGE_ERROR, True)


def test_quick_tests_that_take_too_long_are_named_and_still_pass(pytester, monkeypatch):
    pytester.makepyfile(TESTS)
    with monkeypatch.context() as patch:
        patch.setattr(tiers, "MOST_QUICK_CPU_S", -1)
        result = run(pytester)
    named = re.findall(r" s  \S+::test_(\S+)", result.stdout.str())
    assert (result.ret, sorted(named)) == (pytest.ExitCode.OK, ["cases[a]", "plain"])


def test_each_command_has_a_smoke_test():
    texts = (file.read_text(encoding="utf-8") for file in (ROOT / "tests" / "harness").glob("*/**/test_*.py"))
    marks = [mark for text in texts for mark in re.findall(r"@pytest\.mark\.smoke\((.*)\)", text)]
    programs = {"tester": cli.app, "kvraft": make_app()}
    commands = {f"{name} {command}" for name, app in programs.items() for command in typer.main.get_group(app).commands}
    assert set(re.findall(r'"(.*?)"', " ".join(marks))) == commands


def test_a_test_gets_only_the_variables_that_say_where_things_are():
    machine = {"PATH": "/bin", "PIP_INDEX_URL": "file:///wheels"}
    habits = {"NO_COLOR": "1", "COLUMNS": "40", "KVRAFT_NODES": "a:1", "RAFTLAB_SEED": "7", "PYTHONWARNINGS": "error"}
    assert shell_variables.for_tests(machine | habits) == shell_variables.for_tests(machine)
    assert shell_variables.for_tests(machine).items() > machine.items()
