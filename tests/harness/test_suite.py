"""The project's own suite: its tiers and shards, its smoke tests, and the variables that its tests get."""

import json
import re
import subprocess
import sys
import types
from pathlib import Path

import pytest
import typer.main

from kvraft.cli import make_app
from tester import cli
from tests.harness import durations, shards, shell_variables, tests_of, tiers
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
    return pytester.runpytest_inprocess("-v", *options, *arguments, plugins=[durations, shards, tiers])


def passed(pytester, *arguments):
    return re.findall(r"::test_(\S+) PASSED", run(pytester, *arguments).stdout.str())


def store(pytester, seconds):
    file = pytester.path / durations.FILE
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(seconds))
    return file


@pytest.mark.parametrize(
    ("tier", "names"),
    [("quick", ["plain", "smoke", "cases[a]"]), ("slow", ["cases[b1]"]), ("exhaustive", ["cases[c]"])],
)
def test_each_test_is_in_one_tier(pytester, tier, names):
    pytester.makepyfile(TESTS)
    assert passed(pytester, "--tier", tier) == names


def test_an_exception_that_names_no_case_is_refused(pytester):
    pytester.makepyfile(TESTS.replace('"b1"', '"renamed"'))
    result = run(pytester, "--tier", "quick")
    assert (result.ret, "test_cases[b*]" in result.stderr.str()) == (pytest.ExitCode.USAGE_ERROR, True)


def test_the_quick_tier_has_new_and_marked_tests_and_one_of_each_part_and_folder(pytester):
    files = {
        "tests/a/test_a.py": {"new": 0, "measured": 0.2, "marked": 9, "smoke": 9},
        "tests/b/test_b.py": {"b_long": 3, "b_short": 2},
        "tests/labs/test_2a.py": {"2a_new": 0, "2a_long": 3, "2a_short": 2},
        "tests/labs/test_2b.py": {"2b": 5},
    }
    marks = {"marked": "quick", "smoke": "smoke"}
    for file, tests in files.items():
        functions = (f"@pytest.mark.{marks.get(name, 'plain')}\ndef test_{name}(): pass" for name in tests)
        pytester.makepyfile(**{file: "\n".join(["import pytest", *functions])})
    store(pytester, {file: {f"test_{name}": s for name, s in tests.items() if s} for file, tests in files.items()})

    assert passed(pytester, "--tier=quick") == ["new", "marked", "smoke", "b_short", "2a_new", "2a_short", "2b"]
    assert passed(pytester, "--tier=slow") == ["measured", "b_long", "2a_long"]


def test_the_brief_slow_tests_can_join_the_quick_tier(pytester):
    pytester.makepyfile(test_it=TESTS + "def test_brief(): pass\ndef test_long(): pass")
    store(pytester, {"test_it.py": {"test_brief": 5, "test_long": 6, "test_cases[c]": 1}})
    assert passed(pytester, "--tier=quick", "--slow-up-to=5") == ["plain", "smoke", "cases[a]", "brief"]


def matrix_of(cases):
    return f"""
import pytest

@pytest.mark.matrix(one_in=3)
@pytest.mark.exhaustive(but=["0"])
@pytest.mark.parametrize("case", {list(cases)})
def test_it(case): pass
"""


def test_the_exhaustive_tier_has_a_fixed_part_of_a_matrix(pytester):
    pytester.makepyfile(test_it=matrix_of(range(11)))
    quick, exhaustive, rest = (passed(pytester, f"--tier={tier}") for tier in ("quick", "exhaustive", "matrices"))
    assert (quick, len(exhaustive), len(rest)) == (["it[0]"], 4, 6)
    assert len({*exhaustive, *rest}) == 10

    pytester.makepyfile(test_it=matrix_of(reversed(range(12))))
    assert len(set(exhaustive) - set(passed(pytester, "--tier=exhaustive"))) <= 1


def test_tests_share_a_fixtures_time_and_only_finished_tests_are_measured(pytester, monkeypatch):
    clock = types.SimpleNamespace(now=0)
    monkeypatch.setitem(sys.modules, "clock", clock)
    pytester.makepyfile(
        test_it="""
        import clock, pytest

        @pytest.fixture(scope="module")
        def shared(): clock.now += 8

        def test_first(shared): clock.now += 1
        def test_second(shared): pass
        def test_now_quick(): pass
        def test_skipped(): pytest.skip()
        def test_left_out(): pass
    """
    )
    before = dict.fromkeys(["test_now_quick", "test_skipped", "test_left_out", "test_deleted"], 7)
    file = store(pytester, {"test_it.py": before, "test_gone.py": before})

    with monkeypatch.context() as patch:
        patch.setattr(durations, "perf_counter", lambda: clock.now)
        patch.setattr("_pytest.timing.perf_counter", lambda: clock.now)
        run(pytester, "--store-durations", "-k", "not left_out")

    expected = {"test_first": 5, "test_second": 4, "test_skipped": 7, "test_left_out": 7}
    assert json.loads(file.read_text()) == {"test_it.py": expected}


SLOW_CASES = """
import pytest

@pytest.mark.parametrize("release", {releases})
def test_slow(release): pass

@pytest.mark.parametrize("case", ["slow", "quick"])
def test_mixed(case): pass

def test_measured(): pass
"""


@pytest.mark.parametrize("workers", ["0", "1"])
def test_cases_that_are_gone_are_dropped_and_a_new_case_of_a_slow_test_is_slow(pytester, monkeypatch, workers):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    pytester.makepyfile(test_it=SLOW_CASES.format(releases=[2, 3]))
    kept = {"test_slow[2]": 2, "test_slow[3]": 4, "test_mixed[slow]": 7}
    file = store(pytester, {"test_it.py": {"test_slow[1]": 9, **kept}})

    pytester.runpytest_subprocess("-ptests.harness.suite", f"-n{workers}", "--store-durations", "-k", "measured")

    stored = json.loads(file.read_text())["test_it.py"]
    stored.pop("test_measured", None)  # on a busy machine, even this test may be slow
    assert stored == {**kept, "test_slow[*]": 3}
    pytester.makepyfile(test_it=SLOW_CASES.format(releases=[3, 40]))
    assert passed(pytester, "--tier=slow", "-k", "not measured") == ["slow[3]", "slow[40]", "mixed[slow]"]


def test_measuring_one_case_keeps_the_durations_of_the_others(pytester):
    pytester.makepyfile(test_it=SLOW_CASES.format(releases=[2, 3]))
    file = store(pytester, {"test_it.py": {"test_slow[2]": 2, "test_slow[3]": 4}})
    run(pytester, "--store-durations", "test_it.py::test_slow[2]")
    assert json.loads(file.read_text())["test_it.py"]["test_slow[3]"] == 4


def test_no_stored_duration_is_found_by_the_number_of_a_line_in_the_manual(pytestconfig):
    names = [name for tests in durations.stored(pytestconfig).values() for name in tests]
    assert any(".md:" in name for name in names)
    assert [name for name in names if re.search(r"\.md:\d+\]", name)] == []


def test_shards_get_equal_work(pytester):
    seconds = {"test_a": 2, "test_b": 6, "test_c": 3, "test_d": 1}
    pytester.makepyfile(**{name: f"def {name}(): pass" for name in seconds})
    store(pytester, {f"{name}.py": {name: seconds[name]} for name in seconds})

    assert [passed(pytester, f"--shard={number}/2") for number in (1, 2)] == [["b"], ["a", "c", "d"]]
    assert run(pytester, "--shard=1/2", "--store-durations").ret == pytest.ExitCode.USAGE_ERROR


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


def test_the_shards_together_do_once_what_cannot_be_split():
    steps = (
        "ruff check",
        "--tier quick",
        "journal_hashes .venv/graded",
        "pythons.py",
        "--tier slow",
        "--tier exhaustive",
    )
    whole = commands_of_make("test-all")
    pieces = "".join(commands_of_make("test-all", f"SHARD={number}/11") for number in range(1, 12))
    assert [whole.count(step) for step in steps] == [1, 1, 1, 1, 1, 1]
    assert [pieces.count(step) for step in steps] == [1, 1, 1, 1, 11, 11]
    assert re.findall(r"--shard (\d+)/11", pieces) == [str(number) for number in range(1, 12)]


@pytest.mark.parametrize("target", ["test", "test-slow", "test-all"])
def test_only_runs_no_tests_but_those_of_one_folder(target):
    commands = commands_of_make(target, "ONLY=tests/harness/raft").replace("\\\n", "")
    [command] = re.findall(r"\.venv/bin/pytest.*", commands)
    assert [word for word in command.split() if word.partition("/")[0] == "tests"] == ["tests/harness/raft"]
    assert ("--slow-up-to 5" in command, "mypy" in commands) == (target == "test", target == "test")
    assert "no folder or file tests/nothing" in commands_of_make(target, "ONLY=tests/nothing")


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("tester/instructor/results", "tests/harness/tester/instructor/results"),
        ("./tester/instructor/results/", "tests/harness/tester/instructor/results"),
        ("tester/instructor/results/write_results.py", "tests/harness/tester/instructor/results"),
        ("tester/report/causes", "tests/harness/tester/report"),
        ("tester/course/runs", "tests/harness/tester/instructor/term/test_exceptions.py"),
        ("shardkv", "tests/labs/test_5a_shards.py"),
    ],
    ids=["a folder", "as a shell completes it", "a file", "no folder of tests", "an importer", "graded tests"],
)
def test_only_takes_a_place_in_the_product(name, expected):
    places = tests_of.tests_of([name])
    assert expected in places
    assert not [place for place in places if place.startswith(f"{expected}/") or place == "tests/harness"]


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


def test_workers_start_with_the_longest_files(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    pytester.makepyfile(**dict.fromkeys(["test_brief", "test_docs"], "def test_plain(): pass"))
    store(pytester, {"test_docs.py": {"test_plain": 9}})

    result = pytester.runpytest_subprocess(
        "-v", "-ptests.harness.suite", "-n1", "--dist=loadfile", "--no-loadscope-reorder"
    )

    assert re.findall(r"PASSED (\w+)\.py", result.stdout.str()) == ["test_docs", "test_brief"]
