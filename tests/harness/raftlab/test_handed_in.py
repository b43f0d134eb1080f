"""Code that was handed in runs only in the sandbox, and no command loads anything else from its folder."""

from __future__ import annotations

import contextlib
import re
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from raftlab import handed_in
from raftlab.handed_in import is_handed_in, note_sources
from tester.clusters.run import Options
from tester.engine import sandboxed
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.vote_course import FAULTY_NAME, faulty_work, write_course

ANN = "7A/submissions/ann"


@pytest.fixture(autouse=True)
def in_the_course(tmp_path, monkeypatch):
    (tmp_path / "course").mkdir()
    monkeypatch.chdir(tmp_path / "course")


def folder(path):
    Path(path).mkdir(parents=True, exist_ok=True)
    return Path(path)


# ------------------------------------------------------------------ what counts


@pytest.mark.parametrize(
    ("table", "path", "counts"),
    [
        ("", "2A/submissions/ann/raft", True),
        ("", "grades/replayed/ann", True),
        ("", "lab", False),
        ("", ".raftlab/planted/double-vote", False),
        ("", "mine/submissions/ann", False),
        ("[instructor]\nsubmissions = '../downloads/{part}'", "../downloads/3B/ann", True),
        ("[instructor.2B]\nsubmissions = 'clones[1]@deadline'", "clones[1]/ann", True),
        ("[instructor]\nresults = '../results'", "../results/copy", True),
        ("[instructor]\nresults = '.'", "lab", False),
        ("not TOML", "2A/submissions/ann", True),
        ("instructor = 3", "2A/submissions/ann", True),
    ],
)
def test_the_submissions_and_results_of_the_course_count(table, path, counts):
    Path("course.toml").write_text(table)
    assert is_handed_in(folder(path)) == counts


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_course_file_as_editors_save_it_is_understood(encoding):
    Path("course.toml").write_bytes("[instructor.2A]\rsubmissions\xa0= 'work'\r".encode(encoding))
    assert is_handed_in(folder("work/ann"))


def test_the_course_is_found_from_elsewhere_and_through_links(tmp_path, monkeypatch):
    Path("course.toml").touch()
    Path(folder("2A"), "submissions").symlink_to(folder(tmp_path / "downloads"))
    (tmp_path / "downloads/bo").symlink_to(folder(tmp_path / "clone"))
    assert is_handed_in(folder(tmp_path / "downloads/ann"))
    monkeypatch.chdir(tmp_path)
    assert is_handed_in(Path("course/2A/submissions/bo"))


def test_a_folder_counts_once_it_has_been_graded_even_without_a_course():
    ann, results = folder("hand-ins/ann"), folder("grades")
    (results / "grades.sqlite").touch()
    assert not is_handed_in(ann)
    note_sources(results, [Path("hand-ins")])
    note_sources(results, [folder("late/bo")])
    assert (is_handed_in(ann), is_handed_in(Path("late/bo")), is_handed_in(Path("late"))) == (True, True, False)


def test_an_archive_counts_except_in_a_students_installation(monkeypatch):
    Path("hand-in.ZIP").touch()
    assert is_handed_in(Path("hand-in.ZIP"))
    monkeypatch.setattr(handed_in, "_HAS_GRADER", False)
    assert not is_handed_in(Path("hand-in.ZIP"))


# ------------------------------------------------------------------ the commands


@pytest.fixture
def trace(tmp_path):
    """The file that Ann's work creates if any part of it runs outside the sandbox. She has handed in a whole lab."""
    file = tmp_path / "trace"
    touch = f"\nimport json\ntry:\n    json.codecs.builtins.open({str(file)!r}, 'w')\nexcept OSError:\n    pass\n"
    write_course(Path())
    faulty_work(ANN, touch)
    scripts = "conftest.py", "rich.py", "tester/__init__.py", "tester/cli.py", "labrpc/__init__.py", "tests/conftest.py"
    make_folder(Path(ANN), dict.fromkeys(scripts, touch.encode()))
    write_course(Path(ANN))
    with Path(ANN, "tests/labs/test_7a_votes.py").open("a") as tests:
        tests.write(touch)
    return file


def run(command, cwd="."):
    """Runs an installed command, so that it chooses its lab. Returns its exit code and its output."""
    program, *arguments = command.split()
    script = Path(sysconfig.get_path("scripts"), program)
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    done = subprocess.run([sys.executable, script, *arguments], cwd=cwd, env=outside_of_pytest(), text=True, **streams)
    return done.returncode, " ".join(done.stdout.split())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "cwd", "shown"),
    [
        (f"tester replay test_votes --seed 1 --solution {ANN}", ".", FAULTY_NAME),
        ("tester replay test_votes --seed 1", ANN, FAULTY_NAME),
        ("tester replay test_votes --seed 1", f"{ANN}/raft", FAULTY_NAME),
        (f"pytest --seed 1 --solution {ANN}", ".", FAULTY_NAME),
        (f"pytest --seed 1 --solution={ANN} tests", ".", FAULTY_NAME),
        ("tester check --course ../../../course.toml --runs 2 -n 1", ANN, "majority"),
    ],
)
def test_a_failure_is_found_in_the_sandbox(trace, command, cwd, shown):
    code, printed = run(command, cwd)
    assert (code, shown in printed, trace.exists()) == (1, True, False), printed


@pytest.mark.slow
def test_a_scenario_runs_in_the_sandbox_unless_the_user_allows_more(trace):
    command = "scenario", "leader-churn", "--fast", "--nodes", "3", "--seconds", "7", "--rate", "5", "--solution", ANN
    code, printed = run_tester(*command)
    assert (code in (0, 1), "Running part" in printed, trace.exists()) == (True, True, False), printed
    run_tester(*command, "--allow-unsandboxed")
    assert trace.exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "cwd"),
    [
        ("pytest", ANN),
        (f"pytest {ANN}/tests", "."),
        (f"tester check --course {ANN}/course.toml", "."),
        ("tester grade --parts 7A", ANN),
        ("tester hunt", ANN),
    ],
)
def test_the_tests_and_the_course_file_of_a_submission_are_refused(trace, command, cwd):
    code, printed = run(command, cwd)
    assert (code in (2, 4), "was handed in" in printed, trace.exists()) == (True, True, False), printed


@pytest.mark.slow
def test_pytest_does_not_go_on_with_the_settings_of_a_submission(trace):
    Path(ANN, "pytest.ini").write_text("[pytest]\naddopts = --allow-unsandboxed")
    run(f"pytest --seed 1 --solution {ANN}")
    assert not trace.exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "shrink test_votes --seed 1",
        "hunt 7A",
        "dialogues 2A",
        "play --no-browser",
        "scenario leader-churn --clock real",
        "replay test_votes --seed 1 --server 0",
        "replay test_votes --seed 1 --break server=0,time=0.1",
    ],
)
def test_a_tool_that_cannot_use_the_sandbox_refuses(trace, command):
    code, printed = run_tester(*command.split(), "--solution", ANN)
    assert (code, "--allow-unsandboxed" in printed, trace.exists()) == (2, True, False), printed


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--shrink", "--clock=real"])
def test_an_option_of_pytest_that_cannot_use_the_sandbox_is_refused(trace, option):
    code, printed = run(f"pytest tests --solution={ANN} {option}")
    assert (code, "--allow-unsandboxed" in printed, trace.exists()) == (4, True, False), printed


@pytest.mark.slow
@pytest.mark.parametrize("command", [f"check {ANN}", f"replay test_votes --seed 1 --solution {ANN}"])
def test_without_a_sandbox_nothing_runs(trace, monkeypatch, command):
    monkeypatch.setattr(sandboxed, "why_not_sandboxed", lambda: "only Linux has a sandbox")
    code, printed = run_tester(*command.split())
    assert (code, "only Linux has a sandbox" in printed, trace.exists()) == (2, True, False), printed


@pytest.mark.slow
def test_the_user_can_allow_a_tool_and_its_commands_keep_that(trace):
    code, printed = run(f"tester shrink test_votes --seed 1 --budget 3runs --solution {ANN} --allow-unsandboxed")
    assert (code, trace.exists()) == (0, True), printed
    assert re.search(r"--shrunk \S+ --allow-unsandboxed", printed)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "tester replay test_votes --seed 1",
        "tester replay test_one_server --seed 1",
        "tester shrink test_votes --seed 1 --budget 3runs --allow-unsandboxed",
        "pytest --seed 1",
    ],
)
def test_the_saved_runs_of_a_submission_are_private(trace, command):
    saved_runs = folder(".raftlab")
    saved_runs.chmod(0o755)
    subprocess.run(["git", "init", "-q"], check=True)

    printed = run(f"{command} --solution={ANN}")[1]

    assert list(saved_runs.glob("*/test_*")), printed
    assert saved_runs.stat().st_mode & 0o777 == 0o700
    assert not subprocess.check_output(["git", "status", "--porcelain", saved_runs])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cwd", "source", "out"),
    [(".", "download", "results/7A"), (".", "download", "../results"), ("download", ".", "grades")],
    ids=["results in a subfolder", "results elsewhere", "results among the submissions"],
)
def test_a_graded_folder_counts_wherever_its_results_are(cwd, source, out):
    write_course(Path())
    faulty_work("download/bo")
    course, secret = Path("course.toml").resolve(), Path("secret").resolve()

    with contextlib.chdir(cwd):
        options = "--parts", "7A", "-n", "1", "--out", out, "--course", str(course), "--hidden-seed-file", str(secret)
        code, printed = run_tester("grade", source, *options)

    assert (code, is_handed_in(Path("download/bo")), is_handed_in(Path("tests"))) == (0, True, False), printed


@pytest.mark.slow
def test_a_replay_that_passes_names_the_command_for_its_own_output(trace):
    faulty_work("7A/submissions/bo", "\nprint('by Bo')")
    printed = run("tester replay test_one_server --seed 1 --solution 7A/submissions/bo")[1]
    assert "by Bo" in run(re.search(r"tester logs \S+", printed)[0])[1]


@pytest.mark.slow
def test_a_run_of_raftlabs_own_test_is_saved_in_the_courses_folder(trace):
    assert run(f"tester replay test_many_elections --seed 1 --solution {ANN}")[0] == 1
    assert Path(".raftlab/failures/test_many_elections-seed-1/report.txt").is_file()
    assert run("tester logs")[0] == 0


def test_saved_runs_that_the_user_has_shared_stay_shared(trace):
    sandboxed.confined(Options(solution=Path(ANN)), allow_unsandboxed=True)
    Path(".raftlab").chmod(0o770)
    sandboxed.confined(Options(solution=Path(ANN)), allow_unsandboxed=True)
    assert Path(".raftlab").stat().st_mode & 0o777 == 0o770


def test_no_run_of_a_submission_is_saved_through_a_link(trace, tmp_path):
    Path(".raftlab").symlink_to(folder(tmp_path / "elsewhere"))
    code, printed = run_tester("replay", "test_votes", "--seed", "1", "--solution", ANN, "--allow-unsandboxed")
    assert (code, "is a link" in printed, list((tmp_path / "elsewhere").iterdir())) == (2, True, []), printed


@pytest.mark.slow
def test_a_planted_mutant_in_the_courses_folder_keeps_every_tool():
    write_course(Path())
    faulty_work("mutant")
    assert run("tester shrink test_votes --seed 1 --budget 3runs --solution mutant")[0] == 0
