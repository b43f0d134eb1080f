"""The commands in a course's folder: its default list of late work, its private files, and a stopped grading."""

from __future__ import annotations

import csv
import io
import shutil
import subprocess
import zipfile
from pathlib import Path

import pytest
from rich.console import Console

from labrpc.errors import UsageError
from tester.base.course_parts import use_course
from tester.course.commands import say, say_stopped
from tester.course.grading.progress import GradingProgress
from tests.harness.own_pytest import run_tester
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import RULES, SOLUTION, echo_course

GRADE = "grade --parts 7A --workers 1 --allow-unsandboxed"
PATHS = "--course course.toml --hidden-seed-file secret"


@pytest.fixture(autouse=True)
def course(tmp_path, monkeypatch):
    monkeypatch.chdir(echo_course(tmp_path))
    Path("course.toml").write_text(RULES.partition("[instructor]")[0])
    shutil.copytree("class", "7A/submissions")
    Path("7A/late.csv").write_text("name,days_late\n")


def run(line: str, code: int = 0) -> str:
    actual_code, printed = run_tester(*line.split())
    assert actual_code == code, printed
    return " ".join(printed.split())


def column(name: str, folder: str = "grades") -> list[str]:
    with open(f"{folder}/class.csv", encoding="utf-8-sig") as file:
        return [row[name] for row in csv.DictReader(file)]


def git(*arguments: str) -> list[str]:
    command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.com", *arguments]
    return subprocess.check_output(command, text=True).splitlines()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "totals"),
    [
        (f"7A/submissions {PATHS} --out trial", ["80", "54"]),
        ("class --out trial", ["80", "54"]),
        (f"class {PATHS} --out grades", ["80", "54"]),
    ],
    ids=["the class", "a short command", "another folder"],
)
def test_the_default_late_list_applies_to_every_command_line(arguments, totals):
    Path("7A/late.csv").write_text("name,days_late\nann,2\nbo,1\n")
    assert "7A/late.csv" in run(f"{GRADE} {arguments}")
    assert column("total", arguments.split()[-1]) == totals


def open_document() -> bytes:
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        archive.writestr("mimetype", "application/vnd.oasis.opendocument.spreadsheet")
    return content.getvalue()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content", "cause"),
    [
        ("late.ods", b"", "is empty"),
        ("late.ods", open_document(), "OpenDocument"),
        ("late.csv", b"name,days_late\nann,many\nbo,few\n", "not a number of days"),
    ],
    ids=["empty", "OpenDocument", "invalid"],
)
def test_an_unusable_default_list_stops_the_command(name, content, cause):
    Path("7A/late.csv").unlink()
    Path("7A", name).write_bytes(content)
    assert cause in run(GRADE, code=2)
    assert cause in run(f"{GRADE} 7A/submissions {PATHS} --out grades", code=2)
    assert not Path("grades/class.csv").exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "update lab --course course.toml",
        "update lab",
        "handouts --no-pdf",
        "release --force",
        "similar --grades grades",
        "gradebook --parts 7A",
        "github lab --parts 2A",
        "plant double-vote planted",
    ],
)
def test_each_command_protects_the_files_of_an_earlier_release(line):
    if "lab" in line or "release" in line:
        run("release")
    run(GRADE)
    shutil.copytree("grades", "regrade")
    make_folder(Path(), {"7A/gradebook.csv": b"name,7A\nann,\nbo,\n", "7B/upload.csv": b"", "autograder.zip": b""})
    for path in (".gitignore", "grades/.gitignore", "regrade/.gitignore", "seeds.fingerprint"):
        Path(path).unlink()
    git("init", "-q")
    use_course(None)  # as in a new process

    run(line)

    taken = git("ls-files", "--others", "--exclude-standard")
    assert "seeds.fingerprint" in taken
    assert [path for path in taken if path.startswith(("secret", "grades/", "regrade/", "7B/up", "autograder"))] == []


@pytest.mark.slow
def test_a_dry_run_protects_nothing():
    run(f"{GRADE} --dry-run")
    assert not Path(".gitignore").exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("error", "code"), [(KeyboardInterrupt(), 130), (UsageError("the disk is full"), 2)], ids=["Ctrl-C", "an error"]
)
def test_a_stopped_fresh_grading_is_pending_and_continues_without_fresh(monkeypatch, error, code):
    def stop(*arguments):
        raise error

    run(GRADE)
    with monkeypatch.context() as patch:
        patch.setattr(GradingProgress, "outcome", stop)
        assert "leave out --fresh" in run(f"{GRADE} --fresh", code)
    assert column("status") == ["pending", "pending"]

    assert "1 of 4 runs are already done" in run(GRADE)
    assert column("status") == ["final", "final"]


@pytest.mark.slow
def test_a_grading_that_stops_before_it_has_deleted_the_runs_still_needs_fresh(monkeypatch):
    def stop(*arguments):
        raise KeyboardInterrupt

    monkeypatch.setattr("tester.instructor.grade.command.read_class", stop)
    assert run(f"{GRADE} --fresh", code=130).endswith("run the same command again")


def test_ctrl_c_right_after_a_line_does_not_print_the_line_again():
    class Interrupted(io.StringIO):
        is_interrupted = False

        def flush(self) -> None:
            if not self.is_interrupted:
                self.is_interrupted = True
                raise KeyboardInterrupt

    console = Console(file=Interrupted())
    with pytest.raises(KeyboardInterrupt):
        say(console, "progress")
    say_stopped(console, "stopped")
    assert console.file.getvalue() == "progress\nstopped\n"


def commit(repository: str, branch: str, files: dict[str, str]) -> None:
    git("-C", repository, "checkout", "-q", "-B", branch)
    make_folder(Path(repository), {path: text.encode() for path, text in files.items()})
    git("-C", repository, "add", "-A")
    git("-C", repository, "commit", "-q", "--allow-empty", "-m", branch)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("on_main", "on_branch", "is_named"),
    [
        ({"echo/__init__.py": ""}, {"echo/__init__.py": SOLUTION}, True),
        ({"README.md": ""}, {"lab/echo/__init__.py": SOLUTION}, True),
        ({"echo/__init__.py": ""}, {"README.md": ""}, False),
    ],
    ids=["starter code", "no code", "no work on the branch"],
)
@pytest.mark.parametrize("clone", [[], ["--bare"]], ids=["remote branch", "bare"])
def test_work_on_another_branch_is_named(on_main, on_branch, is_named, clone):
    git("init", "-q", "cid")
    commit("cid", "main", on_main)
    commit("cid", "my-work", on_branch)
    git("-C", "cid", "checkout", "-q", "main")
    git("clone", "-q", *clone, "cid", "repositories/cid")

    _, printed = run_tester(*f"{GRADE} repositories/cid".split())

    assert ("my-work" in printed) == is_named
    assert ("my-work" in Path("grades/submissions/cid/report.html").read_text(encoding="utf-8")) == is_named


@pytest.mark.slow
def test_a_repository_whose_default_branch_is_empty_is_refused_with_its_branches():
    git("init", "-q", "cid")
    commit("cid", "my-work", {"echo/__init__.py": ""})
    git("-C", "cid", "symbolic-ref", "HEAD", "refs/heads/main")
    assert "has these branches: my-work" in run(f"{GRADE} cid", code=1)
