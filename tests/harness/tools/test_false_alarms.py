"""`false_alarms`: correct designs pass, one that does not is told with its replay, and what was run is kept."""

from __future__ import annotations

import json
import platform
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from typer.testing import CliRunner
from typer.testing import Result as CommandResult

from labrpc.errors import UsageError
from tester.engine.graded import graded_tests
from tester.engine.result import Result
from tester.instructor.samples import correct_designs
from tester.instructor.samples.correct_designs import Variant
from tester.judge.elections import ONE_VOTE
from tests.harness.conftest import ROOT
from tests.harness.tools.matrix_workers import answer_with, run_in_process
from tests.tools import false_alarms
from tests.tools.matrix import run_missing
from tests.tools.matrix.kept_results import Results, StoredRun
from tests.tools.matrix.measurement import Measurement
from tests.tools.matrix.planned_runs import keys_of_tests

RUNS = Path(".raftlab") / "false-alarms" / "runs.jsonl"


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch) -> Path:
    """Where the command is run, and keeps its results."""
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def all_pass(monkeypatch) -> None:
    """For tests of the bookkeeping: there are three designs, and every run passes without being made."""
    designs = [
        each for each in correct_designs.load_all(ROOT) if each.name in ("reference", "batching", "plain-repair")
    ]
    monkeypatch.setattr(correct_designs, "load_all", lambda root: designs)
    answer_with(monkeypatch, lambda task: Result())


def command_line(*arguments: str) -> CommandResult:
    return CliRunner().invoke(false_alarms.app, arguments)


@pytest.mark.slow
def test_a_correct_design_passes_in_a_worker_process():
    result = command_line("batching", "--part", "2A", "--runs", "1", "--workers", "1")
    assert result.exit_code == 0, result.output
    assert f"None of {len(graded_tests('2A'))} runs failed." in result.output


@pytest.mark.slow
def test_the_page_tells_of_all_that_is_known(all_pass):
    assert command_line("batching", "--part", "2A", "--runs", "2", "--out", "page.md").exit_code == 0
    tests = len(graded_tests("2A"))
    assert f"None of {2 * tests} runs failed." in Path("page.md").read_text()
    first = RUNS.read_text()

    result = command_line("reference", "--part", "2A", "--runs", "3", "--out", "page.md")
    assert result.exit_code == 0, result.output
    assert RUNS.read_text().startswith(first), "what was known is not run again"
    page = Path("page.md").read_text()
    assert f"None of {5 * tests} runs failed." in page
    batching = next(row for row in page.splitlines() if row.startswith("| `batching`"))
    assert f"| `reference` | The project's reference solution. | 2A | {3 * tests} |" in page
    assert f"in progress at the same time. | 2A | {2 * tests} |" in batching
    assert "Each test ran with 2 to 3 seeds." in page
    assert "`test_fast_backup` is not run on the solution `plain-repair`" in page
    assert "`python -m tests.tools.false_alarms reference --part 2A --runs 3`\n- **Code:** " in page
    assert f", Python {platform.python_version()}\n" in page

    again = command_line("batching", "--part", "2A", "--runs", "1", "--fresh", "--out", "page.md")
    assert again.exit_code == 0
    assert batching in Path("page.md").read_text()
    assert f"None of {5 * tests} runs failed." in Path("page.md").read_text(), "the others stay"
    assert len(RUNS.read_text().splitlines()) == len(first.splitlines()) + 4 * tests


def test_a_measurement_names_its_commit_and_uncommitted_changes(tmp_path):
    def git(*arguments: str) -> str:
        settings = "-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false"
        return subprocess.run(["git", *settings, *arguments], capture_output=True, text=True, check=True).stdout

    git("init")
    git("commit", "--allow-empty", "-m", "first")
    commit = git("rev-parse", "HEAD")[:7]
    Path("page.md").write_text("no code")
    assert Measurement.here(tmp_path, []).code == f"commit {commit}"
    Path("raft.py").write_text("")
    assert Measurement.here(tmp_path, []).code == f"commit {commit}, with uncommitted changes"
    Path("installed").mkdir()
    assert Measurement.here(tmp_path / "installed", []).code.startswith("raftlab "), "the commit is another project's"


@pytest.mark.slow
def test_a_run_of_other_code_than_the_campaign_began_with_does_not_count(all_pass, monkeypatch):
    monkeypatch.setattr(run_missing, "key_of", lambda *_: "changed")
    result = command_line("batching", "--part", "2A", "--runs", "1")
    assert isinstance(result.exception, UsageError)
    assert "the code has changed since this command began" in str(result.exception)
    assert RUNS.read_text() == ""


def test_what_cannot_be_written_is_refused_before_anything_runs():
    Path("folder").mkdir()
    result = command_line("batching", "--out", "folder")
    assert "folder cannot be written: it is a folder" in str(result.exception)


def test_a_changed_file_of_tests_voids_only_its_own_runs(tmp_path):
    subject = "a", "mix"
    keys, before = {subject: "1"}, keys_of_tests()
    assert before["test_idle"] == before["test_re_election"] != before["test_backup"]
    results = Results(tmp_path / "runs.jsonl", keys, tests=before)
    for test in ("test_idle", "test_backup"):
        results.add(subject, StoredRun(test, 1))

    after = Results(tmp_path / "runs.jsonl", keys, tests={**before, "test_idle": "changed"})
    assert list(after.known(subject)) == [("test_backup", 1)]


def test_no_file_of_graded_tests_imports_another():
    files = sorted((ROOT / "tests" / "labs").glob("test_*.py"))
    assert files
    assert [file.name for file in files if re.search(r"^\s*(from|import) .*\btest_", file.read_text(), re.M)] == []


@pytest.mark.smoke
def test_what_fails_is_told_with_the_command_that_replays_it(tmp_path, monkeypatch):
    """Of a Raft that votes twice, taken for a correct one."""
    odd = tmp_path / "odd"
    shutil.copytree(ROOT / "raft", odd / "raft")
    file = odd / "raft" / "raft.py"
    text = file.read_text()
    mistake = text.replace("if self.voted_for not in (None, args.candidate_id):", "if False:")
    assert mistake != text
    file.write_text(mistake)
    monkeypatch.setattr(false_alarms.correct_designs, "load_all", lambda root: [Variant("odd", odd, "votes twice", ())])
    tests = [test for test in graded_tests("2A") if test.name == "test_many_elections"]
    monkeypatch.setattr(false_alarms, "graded_tests", lambda part: tests if part == "2A" else [])
    run_in_process(monkeypatch, tmp_path)
    result = command_line("--part", "2A", "--runs", "1", "--out", "page.md")
    assert result.exit_code == 1, result.output
    [verdict] = (json.loads(line)["verdict"] for line in RUNS.read_text().splitlines())
    assert verdict["rule"] == ONE_VOTE.name
    assert f"odd: {verdict['text']}" in result.output
    assert "    tester replay test_" in result.output
    solution = result.output.split("--solution ")[1].split()[0]
    assert (Path(solution) / "raft" / "raft.py").read_text() == mistake
    assert "runs failed.\n\n- odd, `test_" in Path("page.md").read_text()


@pytest.mark.slow
def test_a_run_counts_until_its_design_changes(tmp_path):
    known = {variant.name: variant for variant in correct_designs.load_all(ROOT)}
    assert len({variant.fingerprint(ROOT) for variant in known.values()}) == len(known)
    copied = Variant("copy", known["batching"].plant(ROOT, tmp_path), "", ())
    assert copied.fingerprint(ROOT) == known["batching"].fingerprint(ROOT)
    with (tmp_path / "raft" / "raft.py").open("a") as file:
        file.write("# changed\n")
    assert copied.fingerprint(ROOT) != known["batching"].fingerprint(ROOT)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["no-such"], "there is no design no-such; there are reference, a-thread-a-call, actor, "),
        (["--part", "2E"], "there is no part 2E; there are 1A, 2A, 2B"),
        (["batching", "--part", "1A"], "no test of part 1A applies to batching"),
        (["--out", "no/such/page.md"], "no/such is not a folder"),
    ],
)
def test_a_mistake_of_the_user_is_told(arguments, expected):
    result = command_line(*arguments)
    assert isinstance(result.exception, UsageError)
    assert expected in str(result.exception)
    assert not RUNS.exists() or not RUNS.read_text(), "nothing is run"
