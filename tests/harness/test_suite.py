"""The project's own suite: its tiers and shards, its smoke tests, and the variables that its tests get."""

import re
import subprocess

import pytest
import typer.main

from kvraft.cli import make_app
from tester import cli
from tests.harness import shards, shell_variables, tiers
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
    return pytester.runpytest_inprocess("-v", *options, *arguments, plugins=[shards, tiers])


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
        patch.setattr(tiers, "MOST_QUICK_S", -1)
        result = run(pytester)
    named = re.findall(r" s  \S+::test_(\S+)", result.stdout.str())
    assert (result.ret, sorted(named)) == (pytest.ExitCode.OK, ["cases[a]", "plain"])


def test_a_test_that_replaces_the_clock_is_timed_by_the_real_one(pytester, monkeypatch):
    monkeypatch.setattr(tiers, "MOST_QUICK_S", 3600)
    pytester.makepyfile("""
        from time import monotonic

        def test_a_day_passes(monkeypatch):
            monkeypatch.setattr("time.monotonic", lambda: monotonic() + 86400)
    """)
    result = run(pytester)
    result.assert_outcomes(passed=1)
    assert "mark them slow" not in result.stdout.str()


@pytest.mark.slow
def test_each_file_is_in_exactly_one_shard(pytester):
    files = [f"test_{number}" for number in range(12)]
    pytester.makepyfile(**dict.fromkeys(files, TESTS))

    ran = [re.findall(r"(\w+)\.py::\S+ PASSED", run(pytester, f"--shard={k}/3").stdout.str()) for k in (1, 2, 3)]

    assert all(ran)
    assert sorted(file for shard in ran for file in set(shard)) == sorted(files)
    assert sum(map(len, ran)) == 5 * len(files)


@pytest.mark.parametrize("shard", ["0/3", "4/3", "3", "1/0", "01/3"])
def test_a_shard_that_does_not_exist_is_refused(pytester, shard):
    result = run(pytester, f"--shard={shard}")
    assert (result.ret, f"{shard} is not a shard" in result.stderr.str()) == (pytest.ExitCode.USAGE_ERROR, True)


def commands_of_make(*arguments):
    """Returns the commands that make would run, without running them."""
    done = subprocess.run(["make", "--dry-run", *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


@pytest.mark.slow
def test_the_shards_together_do_once_what_cannot_be_split():
    steps = "ruff check", "--tier quick", "journal_hashes", "pythons.py", "--tier slow", "--tier exhaustive"
    whole = commands_of_make("test-all")
    pieces = "".join(commands_of_make("test-all", f"SHARD={number}/11") for number in range(1, 12))
    assert [whole.count(step) for step in steps] == [1, 1, 1, 1, 1, 1]
    assert [pieces.count(step) for step in steps] == [1, 1, 1, 1, 11, 11]
    assert re.findall(r"--shard (\d+)/11", pieces) == [str(number) for number in range(1, 12)]


@pytest.mark.slow
@pytest.mark.parametrize("target", ["test", "test-slow", "test-all"])
def test_only_runs_nothing_but_the_tests_of_one_folder(target):
    [command] = re.findall(r"\.venv/bin/.*", commands_of_make(target, "ONLY=tests/harness/raft").replace("\\\n", ""))
    assert [word for word in command.split() if word.partition("/")[0] == "tests"] == ["tests/harness/raft"]
    assert "no folder or file tests/nothing" in commands_of_make(target, "ONLY=tests/nothing")


def test_each_command_has_exactly_one_smoke_test():
    texts = (file.read_text(encoding="utf-8") for file in (ROOT / "tests" / "harness").glob("*/**/test_*.py"))
    marks = [mark for text in texts for mark in re.findall(r"@pytest\.mark\.smoke\((.*)\)", text)]
    programs = {"tester": cli.app, "kvraft": make_app()}
    commands = {f"{name} {command}" for name, app in programs.items() for command in typer.main.get_group(app).commands}
    assert sorted(re.findall(r'"(.*?)"', " ".join(marks))) == sorted(commands)


def test_a_test_gets_only_the_variables_that_say_where_things_are():
    machine = {"PATH": "/bin", "PIP_INDEX_URL": "file:///wheels"}
    habits = {"NO_COLOR": "1", "COLUMNS": "40", "KVRAFT_NODES": "a:1", "RAFTLAB_SEED": "7", "PYTHONWARNINGS": "error"}
    assert shell_variables.for_tests(machine | habits) == shell_variables.for_tests(machine)
    assert shell_variables.for_tests(machine).items() > machine.items()


@pytest.mark.slow
def test_workers_start_with_the_longest_files(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    pytester.makepyfile(**dict.fromkeys(["test_brief", "test_docs"], "def test_plain(): pass"))

    result = pytester.runpytest_subprocess(
        "-v", "-ptests.harness.suite", "-n1", "--dist=loadfile", "--no-loadscope-reorder"
    )

    assert re.findall(r"PASSED (\w+)\.py", result.stdout.str()) == ["test_docs", "test_brief"]
