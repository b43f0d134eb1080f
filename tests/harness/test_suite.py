"""The project's own suite: its marks and shards, its smoke tests, and the variables that its tests get."""

import ast
import re
import subprocess
from pathlib import Path

import pytest
import typer.main

from kvraft.service.cli import make_app
from tester import cli
from tester.engine.graded import graded_tests
from tester.parts import PARTS
from tests.harness import marks, shards, shell_variables, tests_of
from tests.harness.conftest import ROOT

TESTS = """
import pytest
from tests.harness.marks import weekly

def test_plain():
    pass

@pytest.mark.slow
def test_slow():
    pass

@pytest.mark.slow
@pytest.mark.parametrize("case", ["a", *weekly("b")])
def test_cases(case):
    pass
"""


def run(pytester, *arguments):
    options = "-pno:raftlab", "-pno:hypothesispytest", "-Wignore::pytest.PytestUnknownMarkWarning"
    return pytester.runpytest_inprocess("-v", *options, *arguments, plugins=[marks, shards])


def passed(pytester, *arguments):
    return re.findall(r"::test_(\S+) PASSED", run(pytester, *arguments).stdout.str())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "names"),
    [
        ([], ["plain", "slow", "cases[a]"]),
        (["-m", "not slow"], ["plain"]),
        (["-m", "slow"], ["slow", "cases[a]"]),
        (["-m", "weekly"], ["cases[b]"]),
        (["test_it.py::test_cases"], ["cases[a]", "cases[b]"]),
    ],
    ids=["a folder", "quick", "slow", "weekly", "by name"],
)
def test_weekly_tests_run_only_on_request(pytester, arguments, names):
    pytester.makepyfile(test_it=TESTS)
    assert passed(pytester, *arguments) == names


@pytest.mark.slow
def test_each_file_is_in_exactly_one_shard(pytester):
    files = [f"test_{number}" for number in range(12)]
    pytester.makepyfile(**dict.fromkeys(files, TESTS))

    ran = [re.findall(r"(\w+)\.py::\S+ PASSED", run(pytester, f"--shard={k}/3").stdout.str()) for k in (1, 2, 3)]

    assert all(ran)
    assert sorted(file for shard in ran for file in set(shard)) == sorted(files)
    assert sum(map(len, ran)) == 3 * len(files)


@pytest.mark.slow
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
    steps = "tester release", "-m weekly", "tests.harness.audit"
    whole = commands_of_make("weekly")
    pieces = "".join(commands_of_make("weekly", f"SHARD={number}/11") for number in range(1, 12))
    assert [whole.count(step) for step in steps] == [1, 1, 1]
    assert [pieces.count(step) for step in steps] == [1, 11, 11]
    assert re.findall(r"--(?:shard|piece) (\d+)/11", pieces) == [str(number // 2) for number in range(2, 24)]


@pytest.mark.slow
def test_only_runs_lint_and_the_tests_of_one_folder():
    commands = commands_of_make("test", "ONLY=tests/harness/raft")
    [command] = re.findall(r"\.venv/bin/pytest.*", commands)
    assert [word for word in command.split() if word.partition("/")[0] == "tests"] == ["tests/harness/raft"]
    assert "mypy" in commands
    assert "no folder or file tests/nothing" in commands_of_make("test", "ONLY=tests/nothing")


def test_make_test_runs_a_graded_test_of_each_part():
    chosen = set(re.findall(r"test_\w+", commands_of_make("test")))
    assert [part for part in PARTS if chosen.isdisjoint(test.name for test in graded_tests(part))] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("tester/instructor/results", "tests/harness/tester/instructor/results"),
        ("./tester/instructor/results/", "tests/harness/tester/instructor/results"),
        ("tester/instructor/results/write_results.py", "tests/harness/tester/instructor/results"),
        ("tester/report/drawings/pictures", "tests/harness/tester/report/drawings"),
        ("tester/course/grading", "tests/harness/tester/instructor/roster/test_exceptions.py"),
        ("shardkv", "tests/labs/test_5a_shards.py"),
    ],
    ids=["a folder", "as a shell completes it", "a file", "no folder of tests", "an importer", "graded tests"],
)
def test_only_takes_a_place_in_the_product(name, expected):
    places = tests_of.tests_of([name])
    assert expected in places
    assert not [place for place in places if place.startswith(f"{expected}/") or place == "tests/harness"]


@pytest.mark.slow
def test_every_folder_of_code_has_tests_and_every_listed_test_exists():
    listing = subprocess.check_output(["git", "ls-files", "*.py", ":!tests"], cwd=ROOT, text=True)
    folders = {Path(file).parent for file in listing.splitlines()} - {Path()}
    assert [
        folder for folder in folders if not tests_of._counterpart(folder) + tests_of._listed_elsewhere(folder)
    ] == []
    for name, patterns in tests_of._ELSEWHERE.items():
        assert (ROOT / name).exists()
        assert [pattern for pattern in patterns if not any((ROOT / "tests").glob(pattern))] == []
    with pytest.raises(ValueError, match="no tests belong to LICENSE"):
        tests_of.tests_of(["LICENSE"])


def smoke_tests():
    """Yields the decorators of each test with the mark `smoke`, and the marks of its whole file, as one text."""
    for file in (ROOT / "tests" / "harness").glob("*/**/test_*.py"):
        if "mark.smoke" in (source := file.read_text(encoding="utf-8")):
            of_the_file = re.findall(r"(?m)^pytestmark.*", source)
            for node in ast.parse(source).body:
                decorators = [*map(ast.unparse, getattr(node, "decorator_list", ()))]
                own = [text for text in decorators if not text.startswith("pytest.mark.parametrize")]
                if any("mark.smoke" in text for text in own):
                    yield "\n".join([*own, *of_the_file])


@pytest.mark.slow
def test_each_command_has_exactly_one_smoke_test_and_that_test_is_quick():
    decorators = "\n".join(smoke_tests())
    programs = {"tester": cli.app, "kvraft": make_app()}
    commands = {f"{name} {command}" for name, app in programs.items() for command in typer.main.get_group(app).commands}
    assert sorted(re.findall(r"'(.*?)'", " ".join(re.findall(r"mark.smoke.*", decorators)))) == sorted(commands)
    assert re.findall(r"mark\.(slow|weekly)", decorators) == []


def test_a_test_gets_only_the_variables_that_say_where_things_are():
    machine = {"PATH": "/bin", "PIP_INDEX_URL": "file:///wheels"}
    habits = {"NO_COLOR": "1", "COLUMNS": "40", "KVRAFT_NODES": "a:1", "RAFTLAB_SEED": "7", "PYTHONWARNINGS": "error"}
    assert shell_variables.for_tests(machine | habits) == shell_variables.for_tests(machine)
    assert shell_variables.for_tests(machine).items() > machine.items()
