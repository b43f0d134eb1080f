"""The autograder's zip, unpacked and run as Gradescope would, elsewhere than in /autograder."""

from __future__ import annotations

import io
import json
import os
import re
import shutil
import stat
import subprocess
import sys
import zipfile
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

import pytest
from packaging.utils import canonicalize_name
from typer.testing import CliRunner

from labrpc.errors import UsageError
from tester.cli import app
from tester.course.settings.course_file import load_course
from tester.course.settings.grading_options import graded_here
from tester.instructor.autograders.gradescope_zip import AutograderSettings, autograder_zip
from tester.instructor.platforms.gradescope import days_late
from tester.instructor.release.skeleton_files import starter_code
from tester.instructor.results.results_json import fault_json
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import copy_bytecode
from tests.harness.tester.instructor.autograders.gradescope_format import assert_is_gradescope

SECRET = "0123456789abcdef"
CREATED, DUE = "2026-10-03T11:59:00+02:00", "2026-10-01T23:59:00+02:00"
LATER = {"assignment": {"due_date": CREATED}}

GRADES = """
import json, subprocess, sys
from pathlib import Path
import tester
from tester.course.settings.course_file import load_course
from tester.course.settings.course_rules import rules_of
from tester.instructor.results import write_results
from labrpc.base.verdict import ASSERTION
from tester.course.grading.jobs_and_outcomes import Job, Outcome, Status
from tester.course.submission.submission import Submission

options = dict(zip(sys.argv[2::2], sys.argv[3::2]))
out, folder = Path(options["--out"]), Path(sys.argv[1])
late = float(Path(options["--submitted"]).read_text().split(",")[-1])
taken = {path.relative_to(folder / "submission").as_posix(): path.read_bytes() for path in folder.rglob("*.py")}
course = rules_of(load_course(Path(options["--course"])), parts=["2A"], runs=3)
seen = {"argv": sys.argv[1:], "names": sorted(path.name for path in folder.iterdir()), "files": sorted(taken),
        "code": tester.__file__, "secret": Path(options["--hidden-seed-file"]).read_text()}
seen["child"] = subprocess.getoutput(f"{sys.executable} -c 'import tester; print(tester.__file__)'")
print(json.dumps(seen))

class Grades:
    def fact(self, name, default=""): return default
    def set_fact(self, name, value): pass
    def handed_in(self): return [Submission("submission", "d", taken, days_late=late, parts=course.parts)]
    def artefacts(self, job): return {}
    def outcomes(self, digest):
        for rule in course.tests:
            for run in range(3):
                fails = rule.test == "test_re_election" and run == 1
                job = Job("d", rule.part, rule.test, run, 70 + run)
                said = ASSERTION.broken("no leader") if fails else None
                yield Outcome(job, Status.FAILED if fails else Status.PASSED, verdict=said)

write_results.write(Grades(), course, out)
"""

STOPS = """
import signal, sys, time
from pathlib import Path
from tester.course.grading.jobs_and_outcomes import Job, Outcome, Status
from tester.course.submission.submission import Submission
from tester.course.grading.grades_database import Store

options = dict(zip(sys.argv[2::2], sys.argv[3::2]))
signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
store = Store(Path(options["--out"]))
taken = Submission("submission", "d", {"raft/__init__.py": b""})
jobs = [Job("d", "2A", test, run, run) for test in ("test_initial_election", "test_re_election") for run in range(3)]
store.begin([taken], jobs, parts=["2A"], suite="s", seeds="hidden x")
for job in jobs[:4]:
    store.add(Outcome(job, Status.PASSED))
time.sleep(600)
"""


def zip_of(course: Path, secret: Path, settings: AutograderSettings, root: Path | None = None) -> bytes:
    return autograder_zip(load_course(course), secret, settings, root=root)


@pytest.fixture
def inputs(tmp_path: Path) -> tuple[Path, Path]:
    """course.toml and the secret."""
    course, secret = tmp_path / "course.toml", tmp_path / "secret"
    course.write_text('name = "Systems"\n[late]\npercent_per_day = 10\n')
    secret.write_text(f"{SECRET}\n")
    return course, secret


@pytest.fixture
def autograder(tmp_path: Path, inputs: tuple[Path, Path]) -> Callable[..., Path]:
    """Unpacks the zip into a folder that stands for /autograder, with a submission, and a command that grades."""

    def unpack(grade: str, *, minutes: float = 10, metadata: Mapping[str, Any] | None = None) -> Path:
        root = tmp_path / "autograder"
        content = zip_of(*inputs, AutograderSettings(parts=("2A",), runs=3))
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            archive.extractall(root / "source")
            for info in archive.infolist():
                (root / "source" / info.filename).chmod(info.external_attr >> 16 & 0o777)
        copy_bytecode(root / "source" / "raftlab")
        settings = root / "source" / "settings.json"
        stub = root / "stub.py"
        stub.write_text(grade)
        real = json.loads(settings.read_text())
        flags = real["grade"][: real["grade"].index("-m")]
        settings.write_text(json.dumps({**real, "grade": [*flags, str(stub)], "minutes": minutes}))
        for name in ("raft/__init__.py", "raft/raft.py", ".git/HEAD"):
            path = root / "submission" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text("x = 1\n")
        (root / "submission" / "raft" / "pipe").symlink_to("/etc/passwd")
        os.mkfifo(root / "submission" / "fifo")
        if metadata is not None:
            (root / "submission_metadata.json").write_text(json.dumps(metadata))
        return root

    return unpack


def _run(root: Path, python: str = sys.executable) -> tuple[dict[str, Any], str]:
    """results.json, and what only the instructor sees."""
    environment = {"PATH": os.environ["PATH"], "AUTOGRADER_ROOT": str(root), "AUTOGRADER_PYTHON": python}
    done = subprocess.run(
        [root / "source" / "run_autograder"], env=environment, cwd=root, capture_output=True, text=True, timeout=600
    )
    assert done.returncode == 0, done.stderr
    return json.loads((root / "results" / "results.json").read_text()), done.stdout + done.stderr


# ---------------------------------------------------------------------- the zip


@pytest.mark.slow
def test_the_same_inputs_give_the_same_bytes(inputs: tuple[Path, Path]) -> None:
    assert zip_of(*inputs, AutograderSettings()) == zip_of(*inputs, AutograderSettings())
    assert zip_of(*inputs, AutograderSettings()) != zip_of(*inputs, AutograderSettings(runs=2))


@pytest.mark.slow
def test_the_zip_holds_what_grades_and_no_solution(inputs: tuple[Path, Path]) -> None:
    with zipfile.ZipFile(io.BytesIO(zip_of(*inputs, AutograderSettings()))) as archive:
        modes = {info.filename: info.external_attr >> 16 & 0o777 for info in archive.infolist()}
        texts = {name: archive.read(name).decode("utf-8", "replace") for name in modes}
    labs = {f"raftlab/tests/labs/{path.name}" for path in (ROOT / "tests" / "labs").glob("*.py")}
    assert labs < modes.keys()
    assert {
        "raftlab/tester/cli.py",
        "raftlab/labrpc/wire/codec.py",
        "raftlab/tester/report/drawings/page/page.js",
    } < modes.keys()
    assert (modes["setup.sh"], modes["run_autograder"], modes["secret"]) == (0o755, 0o755, 0o600)
    assert [name for name in modes if name.startswith(("raftlab/raft/", "raftlab/kvraft/"))] == [
        "raftlab/kvraft/__init__.py",
        "raftlab/raft/__init__.py",
    ]
    assert not [name for name in modes if "__pycache__" in name or name.endswith(".pyc") or "mutants/" in name]
    assert [name for name, text in texts.items() if SECRET in text] == ["secret"]
    solution = {path.read_text() for package in ("raft", "kvraft") for path in (ROOT / package).rglob("*.py")}
    solution -= {source.decode() for source in starter_code(ROOT).values()}  # students get kvraft/rpc.py as it is
    assert len(solution) > 8
    assert not [name for name, text in texts.items() if text in solution]


@pytest.mark.slow
def test_what_is_installed_has_an_exact_version(inputs: tuple[Path, Path]) -> None:
    with zipfile.ZipFile(io.BytesIO(zip_of(*inputs, AutograderSettings()))) as archive:
        needed = archive.read("requirements.txt").decode().split()
        pinned = archive.read("raftlab/constraints.txt").decode()
    assert len(needed) > 5
    names = {canonicalize_name(line.partition("==")[0]) for line in pinned.splitlines() if "==" in line}
    for each in needed:
        assert canonicalize_name(re.split("[<>=]", each)[0]) in names


PYTHON = """#!/bin/sh
echo "$0 $*" >> "$LOG"
case "$*" in
    *version_info*) wanted=${3##*, }; [ "$MINOR" -ge "${wanted%%)*}" ];;
    --version) echo "Python 3.$MINOR.0";;
    *"-m venv"*) for folder; do :; done; mkdir -p "$folder/bin"; cp "$0" "$folder/bin/python";;
    "-I - "*) mkdir -p "$3/bin"; cp "$0" "$3/bin/python3";;
esac
"""
"""Stands for every Python in setup.sh, and for the installer of another one."""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("minor", "rules", "python"),
    [
        (15, "", "tools/python3"),
        (12, "", "source/python/bin/python3"),
        (10, "", "source/python/bin/python3"),
        (8, "", None),
        (15, 'python = "3.15"\n', "tools/python3"),
        (16, 'python = "3.15"\n', "source/python/bin/python3"),
    ],
    ids=["new enough", "24.04", "22.04", "20.04", "the course's version", "newer than the course's"],
)
def test_the_image_gets_a_suitable_python(tmp_path: Path, minor: int, rules: str, python: str | None) -> None:
    source, tools, log = tmp_path / "source", tmp_path / "tools", tmp_path / "log"
    shutil.copytree(ROOT / "tester" / "instructor" / "autograders" / "autograder", source)
    (source / "secret").touch(0o644)
    (source / "course.toml").write_text(rules)
    tools.mkdir()
    for name, text in {"apt-get": "#!/bin/sh\n", "python3": PYTHON}.items():
        (tools / name).write_text(text)
        (tools / name).chmod(0o755)
    environment = {"PATH": f"{tools}:{os.environ['PATH']}", "AUTOGRADER_ROOT": str(tmp_path)}

    done = subprocess.run(
        ["bash", source / "setup.sh"],
        env={**environment, "LOG": str(log), "MINOR": str(minor)},
        capture_output=True,
        text=True,
    )

    if python is None:
        assert done.returncode == 1
        assert "Python 3.8.0 is too old: choose Ubuntu 22.04 or newer" in done.stderr
        return
    assert done.returncode == 0, done.stderr
    *_, makes, installs, _, _ = log.read_text().splitlines()
    assert makes == f"{tmp_path / python} -I -m venv --clear {source}/venv"
    assert installs.startswith(f"{source}/venv/bin/python -I -m pip install")
    assert f"-c {source}/raftlab/constraints.txt" in installs
    assert stat.S_IMODE((source / "secret").stat().st_mode) == 0o600


RATTLER = """
import atexit, os

class VirtualPackage:
    detect = list

async def solve(*arguments, **options): pass

async def install(packages, folder, **options):
    if folder == "full":
        raise OSError("no space left")
    atexit.register(os.abort)
"""
"""Stands for py-rattler, whose thread crashes Python 3.10 while the interpreter shuts down."""


@pytest.mark.slow
@pytest.mark.parametrize(("folder", "code"), [("python", 0), ("full", 1)])
def test_the_installer_of_python_fails_only_if_the_installation_does(tmp_path: Path, folder: str, code: int) -> None:
    setup = (ROOT / "tester" / "instructor" / "autograders" / "autograder" / "setup.sh").read_text()
    [installer] = re.findall(r"<<'PYTHON'\n(.*?)\nPYTHON\n", setup, re.DOTALL)
    (tmp_path / "rattler.py").write_text(RATTLER)

    done = subprocess.run([sys.executable, "-c", installer, folder, "3.15"], cwd=tmp_path, capture_output=True)

    assert done.returncode == code


# ---------------------------------------------------------------------- a submission


@pytest.mark.slow
def test_a_submission_is_graded_and_has_results(autograder: Callable[..., Path]) -> None:
    root = autograder(GRADES, metadata={"created_at": CREATED, "assignment": {"due_date": DUE}})
    (root / "tester.py").write_text("raise SystemExit('imported from the current folder')")

    results, stdout = _run(root)

    assert_is_gradescope(results)
    seen = json.loads(next(line for line in stdout.splitlines() if line.startswith("{")))
    assert seen["code"].startswith(str(root / "source" / "raftlab"))
    assert seen["child"] == seen["code"]
    assert seen["names"] == ["submission"]
    assert seen["files"] == ["raft/__init__.py", "raft/raft.py"]
    assert seen["secret"].strip() == SECRET
    assert seen["argv"][-4:] == ["--parts", "2A", "--runs", "3"]
    earned = sum(test.points for test in graded_here("2A") if test.name != "test_re_election")
    assert f"1.5 days late: {earned * 0.2:g} of {earned} points are deducted" in results["output"]
    assert results["score"] == pytest.approx(earned * 0.8)
    failing = results["tests"][1]
    assert (
        failing["output"].splitlines()[0]
        == "passes 1 of 2; stopped early because the other run cannot change the points"
    )
    assert "replay: tester replay test_re_election --seed 71" in failing["output"]


@pytest.mark.weekly
def test_when_the_time_is_over_the_finished_runs_are_scored(autograder: Callable[..., Path]) -> None:
    root = autograder(STOPS, minutes=1.25)

    results, stdout = _run(root)

    assert_is_gradescope(results)
    first, second, *others = graded_here("2A")
    assert [test["score"] for test in results["tests"]] == [first.points, second.points, *[0] * len(others)]
    assert results["score"] == first.points + second.points
    assert "2 of 3 runs were not carried out" in results["tests"][1]["output"]
    assert all(f"time ran out after 4 of {3 * len(others) + 6} runs" in text for text in (results["output"], stdout))
    assert "stopped after 15 s" in stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("grade", "what"),
    [
        ("raise SystemExit(2)", "tester grade ended with exit code 2"),
        ("import os; os.kill(os.getpid(), 9)", "tester grade ended with exit code -9"),
        ("", "FileNotFoundError in the autograder"),
    ],
    ids=["refuses", "is killed", "writes nothing"],
)
def test_a_failure_of_ours_is_said_and_has_no_score(autograder: Callable[..., Path], grade: str, what: str) -> None:
    results, _ = _run(autograder(grade))
    assert_is_gradescope(results)
    assert "score" not in results
    assert "The autograder itself failed, so this 0 is not your score" in results["output"]
    assert results["output"].endswith(what)
    assert SECRET not in json.dumps(results)


@pytest.mark.slow
@pytest.mark.parametrize("python", ["/nowhere/python", "killed"])
def test_results_say_so_when_not_even_python_runs(autograder: Callable[..., Path], tmp_path: Path, python: str) -> None:
    if python == "killed":
        python = str(tmp_path / "python")
        Path(python).write_text("#!/bin/sh\nkill -9 $$\n")
        Path(python).chmod(0o755)
    results, _ = _run(autograder(GRADES), python)
    assert_is_gradescope(results)
    assert "score" not in results
    assert "it may have run out of memory or time" in results["output"]


def test_a_fault_is_one_failed_test_that_explains_it() -> None:
    """Gradescope shows a student nothing of results that have neither a score nor tests."""
    fault = fault_json("x")
    assert_is_gradescope(fault)
    assert [(test["max_score"], test["output"]) for test in fault["tests"]] == [(0, fault["output"])]


# ---------------------------------------------------------------------- lateness


@pytest.mark.parametrize(
    ("metadata", "days"),
    [
        ({"created_at": CREATED, "assignment": {"due_date": DUE}}, 1.5),
        ({"created_at": DUE, "assignment": {"due_date": CREATED}}, 0.0),
        ({"created_at": "2026-10-03T09:59:00Z", "assignment": {"due_date": DUE}}, 1.5),
        ({"created_at": CREATED, "assignment": {"due_date": DUE}, "users": [LATER, {}]}, 0.0),
        ({"created_at": CREATED, "assignment": {"due_date": None}}, 0.0),
        ({"created_at": CREATED, "assignment": None}, 0.0),
        ({"created_at": "yesterday", "assignment": {"due_date": DUE}}, 0.0),
        ({"created_at": "2026-10-03T11:59:00", "assignment": {"due_date": DUE}}, 0.0),
        ([], 0.0),
    ],
)
def test_lateness_is_that_of_the_metadata(tmp_path: Path, metadata: object, days: float) -> None:
    (tmp_path / "m.json").write_text(json.dumps(metadata))
    assert days_late(tmp_path / "m.json") == pytest.approx(days)


def test_late_days_follow_the_courses_clocks(tmp_path: Path) -> None:
    metadata = {"created_at": "2026-11-01T16:30:00-08:00", "assignment": {"due_date": "2026-10-31T17:00:00-07:00"}}
    (tmp_path / "m.json").write_text(json.dumps(metadata))
    assert days_late(tmp_path / "m.json", ZoneInfo("America/New_York")) == 1 < days_late(tmp_path / "m.json")


def test_without_metadata_a_submission_is_in_time(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert days_late(tmp_path / "none.json") == 0
    assert "the submission counts as on time" in capsys.readouterr().out


# ---------------------------------------------------------------------- the command


@pytest.mark.slow
def test_too_little_time_is_refused_before_anything_is_written(tmp_path: Path, inputs: tuple[Path, Path]) -> None:
    out = tmp_path / "a.zip"
    fixed = ["gradescope", "--course", inputs[0], "--hidden-seed-file", inputs[1], "--out", out]

    def said(options: str, code: int) -> str:
        out.unlink(missing_ok=True)
        exit_code, printed = run_tester(*map(str, fixed), *options.split())
        assert (exit_code, out.exists()) == (code, code == 0), printed
        return " ".join(printed.split())

    assert "--minutes" not in said("--runs 5", 2), "Gradescope allows no limit that is enough for all parts"
    assert "Autograder Points to 60," in said("--parts 2A", 0)
    [enough] = re.findall(r"use --minutes (\d+)", said("--parts 2A --runs 20", 2))
    said(f"--parts 2A --runs 20 --minutes {int(enough) - 1}", 2)
    assert "--workers" not in said(f"--parts 2A --runs 20 --minutes {enough}", 0)
    said("--runs 5 --cpus 4 --minutes 15", 2)
    assert "--workers" in said("--runs 5 --cpus 4 --minutes 15 --workers 4", 0)


@pytest.mark.smoke("tester gradescope")
def test_the_command_writes_a_zip_that_only_its_owner_reads(tmp_path: Path, inputs: tuple[Path, Path]) -> None:
    course, secret = inputs
    out = tmp_path / "autograder.zip"
    options = ["gradescope", "--course", str(course), "--hidden-seed-file", str(secret), "--out", str(out)]

    done = CliRunner().invoke(app, [*options, "--parts", "2A, 2B", "--runs", "5", "--minutes", "30"])

    assert done.exit_code == 0, done.output
    with zipfile.ZipFile(out) as archive:
        settings = json.loads(archive.read("settings.json"))
    assert settings["options"] == ["--parts", "2A,2B", "--runs", "5"]
    assert settings["minutes"] == 30
    assert stat.S_IMODE(out.stat().st_mode) == 0o600


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"parts": ("2Z",)}, "there is no part 2Z"),
        ({"minutes": 2}, "--minutes 2 is too short a time limit; use 3 to 40"),
        ({"minutes": 41}, "--minutes 41 is more than Gradescope allows: after 40 minutes it stops the grading"),
        ({"secret": "short"}, "needs 16 or more"),
        ({"course": "nmae = 1"}, "nmae"),
        ({"course": None}, "cannot be read"),
    ],
)
def test_mistakes_are_found_before_anything_is_uploaded(
    inputs: tuple[Path, Path], change: dict[str, Any], message: str
) -> None:
    course, secret = inputs
    if "secret" in change:
        secret.write_text(change.pop("secret"))
    if "course" in change:
        text = change.pop("course")
        course.unlink() if text is None else course.write_text(text)
    with pytest.raises(UsageError, match=message):
        zip_of(course, secret, AutograderSettings(**change))


def test_a_place_without_the_project_is_refused(tmp_path: Path, inputs: tuple[Path, Path]) -> None:
    with pytest.raises(UsageError, match="needs the instructors' version of raftlab"):
        zip_of(*inputs, AutograderSettings(), root=tmp_path)
