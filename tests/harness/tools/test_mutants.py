"""The mutants: they fit, there are enough of each part, and the tool `mutants` shows that tests catch them."""

from __future__ import annotations

import itertools
import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from pathlib import Path

import pytest
from msgspec.structs import replace
from typer.testing import CliRunner
from typer.testing import Result as CommandResult

from labrpc.base.verdict import ASSERTION
from labrpc.errors import HarnessError, UsageError
from tester.clusters.run import Options
from tester.engine import code_fingerprint, interrupts, progress_line
from tester.engine.deciding_code import Source, own_sources
from tester.engine.graded import graded_tests
from tester.engine.result import Result
from tester.instructor.samples import mutants
from tester.parts import PARTS
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant
from tests.harness.tools.matrix_workers import answer_with, run_in_process
from tests.harness.verdicts import golden
from tests.tools import mutants as tool
from tests.tools.first import first
from tests.tools.matrix import measure_reports, planned_runs
from tests.tools.matrix.kept_results import Results, StoredRun
from tests.tools.matrix.planned_runs import PlannedRuns, key_of, order

FOLDER = ROOT / mutants.FOLDER
MUTANTS = sorted(FOLDER.glob("*.toml"))
NO = ASSERTION.broken("no", 1, term=2, place="test_x.py:3")
RUNS = Path(".raftlab") / "mutants" / "runs.jsonl"

EQUIVALENT = """\
part = "2A"
title = "says the same in other words"
misconception = "None."
section = "§5"
file = "raft/rules.py"
before = "return servers // 2 + 1"
after = "return 1 + servers // 2"
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch) -> Path:
    """Where the command is run, and keeps its results."""
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def two_tests(monkeypatch, tmp_path) -> list[str]:
    """Runs are made in this process, and part 2A has two tests. The second catches double-vote under every seed."""
    names = ["test_initial_election", "test_many_elections"]
    monkeypatch.setattr(tool, "graded_tests", lambda part: [t for t in graded_tests(part) if t.name in names])
    run_in_process(monkeypatch, tmp_path)
    return names


def only(tmp_path: Path, *names: str) -> str:
    """The option for a folder with these mutants. The command reads it much faster than the whole collection."""
    (tmp_path / "few").mkdir()
    for name in names:
        (tmp_path / "few" / f"{name}.toml").write_text((FOLDER / f"{name}.toml").read_text())
    return "--folder=few"


def command_line(*arguments: str, reports: bool = False) -> CommandResult:
    options = [] if reports else ["--no-reports"]
    return CliRunner().invoke(tool.app, [*arguments, *options])


def kept() -> list[dict]:
    return [json.loads(line) for line in RUNS.read_text().splitlines()]


# ------------------------------------------------------------------ the mistakes


@pytest.mark.parametrize("path", MUTANTS, ids=lambda path: path.stem)
def test_every_mutant_fits_the_reference_and_compiles(path):
    mutant = mutants.load(path)
    changed = mutant.solution(ROOT).changed_files()
    assert changed[mutant.file] != mutant.solution(ROOT).original(mutant.file)
    for file, text in changed.items():
        compile(text, file, "exec")
    assert not mutant.title.endswith("."), "a title goes on in a sentence"
    assert mutant.misconception.endswith((".", "?")), "a misconception is a sentence"


@pytest.mark.slow
def test_each_mistake_that_others_have_reported_names_source_and_harm():
    reported = [mutant for mutant in mutants.load_all(FOLDER) if mutant.source]
    assert len(reported) >= 100
    for mutant in reported:
        assert mutant.source.startswith("https://"), mutant.name
        assert mutant.harm, mutant.name


@pytest.mark.slow
def test_there_are_enough_mistakes_of_each_part_and_no_two_are_the_same():
    known = mutants.load_all(FOLDER)
    count = Counter(mutant.part for mutant in known)
    least = {"1A": 15, "5A": 15, "5B": 5, "5C": 5, "2A": 10, "2B": 12, "2C": 8, "2D": 8, "3A": 5, "3B": 7}
    least |= {"6A": 12, "6B": 13}
    assert {part: count[part] for part in least if count[part] < least[part]} == {}
    assert count["4A"] + count["4B"] >= 10
    for what in ("title", "misconception"):
        twice = [text for text, times in Counter(getattr(each, what) for each in known).items() if times > 1]
        assert twice == []
    # One mistake may break requirements of two parts, and each part must then catch it.
    assert len({(mutant.part, mutant.difference(ROOT)) for mutant in known}) == len(known)


@pytest.mark.slow
def test_a_mutant_that_no_longer_fits_is_an_error(tmp_path):
    path = tmp_path / "stale.toml"
    text = (FOLDER / "double-vote.toml").read_text()
    path.write_text(text.replace("before = '''", "before = '''no such line"))
    with pytest.raises(UsageError, match="cannot apply mutant stale to"):
        mutants.load(path).plant(ROOT, tmp_path / "out")
    result = command_line("--folder", str(tmp_path))
    assert "cannot apply mutant stale to" in str(result.exception)


@pytest.mark.parametrize(
    "text",
    ["part = 1\n", "not toml", 'part = "9Z"\ntitle=""\nmisconception=""\nsection=""\nfile=""\nbefore=""\nafter=""\n'],
)
def test_a_malformed_mutant_is_an_error(tmp_path, text):
    path = tmp_path / "bad.toml"
    path.write_text(text)
    with pytest.raises(UsageError, match=r"bad\.toml"):
        mutants.load(path)


# ------------------------------------------------------------------ the command


@pytest.mark.slow
def test_a_mutant_that_cannot_be_imported_is_not_counted_as_caught(two_tests, tmp_path):
    (tmp_path / "broken.toml").write_text(EQUIVALENT.replace("return 1 + servers // 2", "return ("))
    result = command_line("--folder", str(tmp_path))
    assert "broken cannot be imported, so no test can judge it" in str(result.exception)


@pytest.mark.smoke
def test_a_mutant_is_caught_in_a_worker_process_and_its_report_is_measured_once(monkeypatch):
    command = "leader-silent-at-first", "--runs", "1", "--workers", "1", "--out", "page.md", "--json", "out.json"
    result = command_line(*command, reports=True)
    assert result.exit_code == 0, result.output
    page = Path("page.md").read_text()
    assert "- **Command:** `python -m tests.tools.mutants leader-silent-at-first --runs 1`" in page
    assert "overstates the share of bugs" in page
    assert "part 2A: 1 of 1 caught (100 %)" in result.output
    data = json.loads(Path("out.json").read_text())
    report = data["mutants"][0]["report"]
    assert 10 < report["lines"] == data["reports"]["all"]["median_lines"]
    assert f"| {report['lines']} | {report['functions']} |\n" in page.partition("## 2A")[2]
    assert f"median {report['lines']} lines" in result.output

    monkeypatch.setattr(measure_reports, "printed_report", lambda *_: "one line")
    assert f"median {report['lines']} lines" in command_line(*command, reports=True).output
    monkeypatch.setattr(measure_reports, "own_sources", dict)  # the lab has changed
    assert "median 1 lines" in command_line(*command, reports=True).output


@pytest.mark.slow
def test_a_sample_of_the_mistakes_is_caught():
    names = [
        "applier-not-woken",
        "candidate-defies-the-leader",
        "clerk-never-changes-server",
        "leader-silent-at-first",
        "newer-version-is-fine",
        "own-vote-not-restored",
        "reader-waits-with-the-lock",
        "snapshot-sent-for-ever",
        "vote-outlives-its-term",
    ]
    result = command_line(*names, "--runs", "12", "--json", "out.json")
    assert result.exit_code == 0, result.output
    assert f"in all: {len(names)} of {len(names)} caught (100 %)" in result.output
    found = json.loads(Path("out.json").read_text())["mutants"]
    assert sorted(each["mutant"] for each in found) == names
    assert {each["first"]["seed"] for each in found} == {1}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test"),
    [
        ("leader-silent-at-first", "test_initial_election"),
        ("candidate-defies-the-leader", "test_many_elections"),
        ("any-vote-request-resets-the-timer", "test_only_one_can_lead"),
        ("back-by-one", "test_fast_backup"),
        ("late-answers-counted", "test_late_acknowledgements"),
        ("snapshot-installed-again", "test_snapshot_install"),
        ("indices-compared-with-is", "test_snapshot_install"),
        ("versions-compared-with-is", "test_busy_server"),
        ("applied-index-compared-with-is", "test_rsm_snapshot"),
    ],
)
def test_a_test_sharpened_for_a_mistake_catches_it(tmp_path, mutant, test):
    solution = plant_mutant(mutant, tmp_path / "solution")
    found = first(
        ((test, seed) for seed in range(1, 13)),
        Options(solution=solution),
        lambda each: Result.of(each).verdict,
    )
    assert found is not None
    golden(found.text)


@pytest.mark.weekly
def test_a_mistake_that_survives_is_named_and_is_exit_code_1(two_tests, tmp_path):
    mistakes = tmp_path / "mistakes"
    mistakes.mkdir()
    (mistakes / "nothing-wrong.toml").write_text(EQUIVALENT)
    (mistakes / "double-vote.toml").write_text((FOLDER / "double-vote.toml").read_text())
    page = tmp_path / "page.md"
    result = command_line("--folder", str(mistakes), "--runs", "2", "--full", "--out", str(page))
    assert result.exit_code == 1, result.output
    assert "1 of 2 survives: nothing-wrong; try more seeds (--runs 20), or make a test" in result.output
    assert "part 2A: 1 of 2 caught (50 %)" in result.output
    assert len(kept()) == 2 * 2 * len(two_tests), "every test under every seed"
    text = page.read_text()
    assert "| 2A | 2 | 1 (50 %) | 1 |" in text
    assert "says the same in other words (§5) | “None.” | 0 of 2 | **survives** |  |" in text
    assert "`test_many_elections` 2" in text
    assert str(tmp_path) not in text
    assert "tests.tools.mutants --runs 2 --folder mistakes --full --no-reports`\n- **Code:** " in text
    again = command_line("--folder", str(mistakes), "--runs", "2", "--full", "--out", str(page), "--fresh")
    assert again.exit_code == 1
    assert page.read_text() == text, "the same runs make the same page"
    assert command_line("--folder", str(mistakes), "--runs", "2", "--out", str(page)).exit_code == 1
    assert "and so on up to seed 2." in page.read_text()
    assert "(§5) | “None.” | **survives** |  |" in page.read_text()


@pytest.mark.slow
def test_runs_end_at_the_first_catch_and_a_fuller_campaign_goes_on_from_there(monkeypatch, tmp_path):
    answer_with(monkeypatch, lambda task: Result(verdict=NO if task.job.test == "test_many_elections" else None))
    mutant = only(tmp_path, "double-vote")
    assert command_line(mutant, "--runs", "3").exit_code == 0
    first = kept()
    assert ["verdict" in line for line in first] == [False] * (len(first) - 1) + [True]
    assert command_line(mutant, "--runs", "3").exit_code == 0
    assert kept() == first, "all of it was known"
    result = command_line(mutant, "--runs", "3", "--full")
    assert kept()[: len(first)] == first
    assert len(kept()) == 3 * len(graded_tests("2A"))
    assert "3 of 3" in result.output
    command_line(mutant, "--runs", "1", "--all-parts")
    parts = {test.name: part for part in PARTS for test in graded_tests(part)}
    assert {parts[line["test"]] for line in kept()} == set(PARTS)


@pytest.mark.slow
def test_a_killed_campaign_goes_on_where_it_was(monkeypatch):
    command = [sys.executable, "-m", "tests.tools.mutants", "double-vote", "--runs", "12", "--full"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        while process.poll() is None and not (RUNS.exists() and RUNS.read_text().count("\n") >= 5):
            time.sleep(0.01)
        process.send_signal(signal.SIGKILL)
    killed = kept()
    assert 5 <= len(killed) < 12 * len(graded_tests("2A"))
    with RUNS.open("a") as file:
        file.write('{"solution": "double-vote", "key"')  # as a kill may leave it
    answer_with(monkeypatch, lambda task: Result(verdict=NO))
    assert command_line("double-vote", "--runs", "12", "--full").exit_code == 0
    assert kept()[: len(killed)] == killed
    runs = [(line["test"], line["seed"]) for line in kept()]
    assert sorted(runs) == sorted(order([test.name for test in graded_tests("2A")], range(1, 13))), "each once"


@pytest.mark.weekly
def test_ctrl_c_says_that_the_same_command_goes_on():
    command = [sys.executable, "-m", "tests.tools.mutants", "double-vote", "--runs", "60", "--full"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True) as process:
        while process.poll() is None and not (RUNS.exists() and RUNS.read_text()):
            time.sleep(0.01)
        process.send_signal(signal.SIGINT)
        _, said = process.communicate(timeout=30)
    assert process.returncode == 130
    assert "stopped; the results are saved, and the same command, without --fresh, continues from there" in said


@pytest.mark.slow
def test_a_run_has_its_time_however_busy_the_machine_is():
    with interrupts.limits(cpu_s=0.2):
        time.sleep(0.5)  # others have the machine
        with pytest.raises(interrupts.TookTooLong, match=r"0\.2 s of CPU time"):
            while True:
                pass


def test_each_schedule_has_its_own_runs_and_the_page_names_it(monkeypatch, tmp_path):
    answer_with(monkeypatch, lambda task: Result(verdict=NO if task.schedule == "pct" else None))
    few = only(tmp_path, "double-vote")

    assert command_line(few, "--runs", "1").exit_code == 1
    assert command_line(few, "--runs", "1", "--schedule", "pct", "--out", "pct.md").exit_code == 0

    assert {line["schedule"] for line in kept()} == {Options.schedule, "pct"}
    assert " --runs 1 --schedule pct --folder few --no-reports`" in Path("pct.md").read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["double-vot"], "no mutant double-vot; did you mean double-vote"),
        (["--part", "2E"], "there is no part 2E; there are 1A, 2A, 2B"),
        (["double-vote", "--part", "3A"], "none of the named mutants is of part 3A"),
        (["--json", "no/such/file"], "no/such is not a folder"),
        (["--json", "-", "--out", "-"], "standard output"),
        (["--schedule", "often"], "--schedule often is not one of mix, uniform, swarm, pct, none"),
        (["--folder", "nowhere"], "there is no folder nowhere"),
    ],
)
def test_a_mistake_of_the_user_is_told(arguments, expected):
    result = command_line(*arguments)
    assert isinstance(result.exception, UsageError)
    assert expected in str(result.exception)
    assert not RUNS.exists()


@pytest.mark.slow
def test_the_help_has_an_example():
    result = command_line("--help")
    assert "python -m tests.tools.mutants double-vote --runs 40 --full" in result.output
    assert "<bool>" not in result.output, "a flag takes no value"
    assert command_line("--runs", "0").exit_code == 2


@pytest.mark.slow
def test_a_worker_that_dies_is_a_fault_of_the_harness(monkeypatch):
    monkeypatch.setattr("sys.executable", "/bin/false")
    result = command_line("double-vote")
    assert isinstance(result.exception, HarnessError)
    assert "the worker that ran double-vote was lost: it ended" in str(result.exception)


# ------------------------------------------------------------------ what is kept


def test_results_count_as_long_as_neither_the_mistake_nor_the_code_changes(tmp_path):
    mutant = mutants.load(FOLDER / "double-vote.toml")
    key = key_of(mutant, ROOT)
    assert key == key_of(mutant, ROOT)
    assert key != key_of(replace(mutant, after="pass"), ROOT)
    assert key == key_of(replace(mutant, title="votes again"), ROOT), "only the words are new"
    (tmp_path / "raft").mkdir()
    empty = key_of(mutant, tmp_path)
    (tmp_path / "raft" / "raft.py").write_text("")
    assert key_of(mutant, tmp_path) != empty, "of another reference"

    file = tmp_path / "runs.jsonl"
    a, b, a_pct = ("a", "mix"), ("b", "mix"), ("a", "pct")
    Results(file, {a: "1", b: "1", a_pct: "1"}).add(a, StoredRun("test_x", 1, verdict=NO))
    assert Results(file, {b: "1"}).known(b) == {}
    assert Results(file, {a: "1"}).known(a) == {("test_x", 1): StoredRun("test_x", 1, verdict=NO)}
    assert Results(file, {a_pct: "1"}).known(a_pct) == {}, "of another schedule"
    assert Results(file, {a: "2"}).known(a) == {}, "of older code"
    assert file.read_text() == ""


def test_a_change_to_the_worker_changes_the_key(tmp_path, monkeypatch):
    mutant = mutants.load(FOLDER / "double-vote.toml")
    key = key_of(mutant, ROOT)
    changed = tmp_path / "worker.py"
    changed.write_text(planned_runs._WORKER_FILE.read_text() + "CPU_LIMIT_S = 1\n")
    monkeypatch.setattr(planned_runs, "_WORKER_FILE", changed)
    assert key_of(mutant, ROOT) != key


def test_a_change_to_code_that_only_the_worker_imports_changes_the_key(monkeypatch, request):
    """No graded test imports the module that turns a run into its result."""
    mutant = mutants.load(FOLDER / "double-vote.toml")
    key = key_of(mutant, ROOT)
    sources = own_sources()
    sources["tester.engine.result"] = Source(sources["tester.engine.result"].code + b"ADDED = 1\n")
    monkeypatch.setattr(code_fingerprint, "own_sources", lambda: sources)
    code_fingerprint.forget()
    request.addfinalizer(code_fingerprint.forget)
    assert key_of(mutant, ROOT) != key


def test_what_a_known_catch_makes_needless_is_not_run():
    mutant = mutants.load(FOLDER / "double-vote.toml")
    runs = order(["x", "y"], range(1, 4))
    known = {("x", 1): StoredRun("x", 1), ("x", 2): StoredRun("x", 2, verdict=NO)}
    assert runs[:3] == [("x", 1), ("y", 1), ("x", 2)]
    assert PlannedRuns(mutant, {"2A": runs}, 3, full=False).missing(known) == [[("y", 1)]]
    assert PlannedRuns(mutant, {"2A": runs}, 3, full=True).missing(known) == [[("y", 1), ("y", 2), ("x", 3), ("y", 3)]]
    assert PlannedRuns(mutant, {"2A": runs}, 3, full=False).missing(
        {**known, ("y", 1): StoredRun("y", 1, verdict=NO)}
    ) == [[]]


@pytest.mark.slow
@pytest.mark.parametrize("is_full", [False, True], ids=["until caught", "--full"])
@pytest.mark.usefixtures("two_tests")
def test_the_remaining_time_is_estimated_only_if_all_planned_runs_will_be_made(tmp_path, monkeypatch, is_full):
    monkeypatch.setattr(progress_line, "monotonic", itertools.count(0, 60).__next__)
    answer_with(monkeypatch, lambda _: Result())

    options = ["--full"] if is_full else []
    result = command_line(only(tmp_path, "double-vote"), "--runs=5", *options)

    assert ("now testing double-vote" in result.stderr, "min left" in result.stderr) == (True, is_full)
