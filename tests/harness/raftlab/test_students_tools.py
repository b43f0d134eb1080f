"""A lab works with the real tools of students: an editor's debugger, uv, pip, ruff and coverage."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from typer.testing import CliRunner

from tester.cli import app
from tester.instructor.release.harness_wheel import with_wheel
from tests.harness.conftest import ROOT
from tests.harness.marks import weekly
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.raftlab.editor import debugged
from tests.harness.students_labs import students_lab, unpacked, update_to

pytestmark = pytest.mark.slow

BIN = Path(sys.executable).parent


def run(*command: str | Path, folder: Path, expected: int = 0) -> str:
    variables = outside_of_pytest("PYTHONPATH", "VIRTUAL_ENV") | {"UV_PYTHON": sys.executable}
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == expected, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.fixture
def lab(tmp_path) -> Path:
    return students_lab(tmp_path / "my lab")


# ------------------------------------------------------------------ a debugger

MORE = """

class Raft(Raft):
    def __init__(self, *args):
        super().__init__(*args)
        pass  # a breakpoint

    def __repr__(self):
        return f"Raft {sum(self.me for _ in range(5000)) // 5000}"
"""


def with_raft(lab: Path, more: str = MORE) -> int:
    """Gives the lab a Raft. Returns the line that has a breakpoint."""
    shutil.copytree(ROOT / "raft", lab / "raft", dirs_exist_ok=True)
    source = (ROOT / "raft" / "raft.py").read_text() + more
    (lab / "raft" / "raft.py").write_text(source)
    return source.partition("# a breakpoint")[0].count("\n") + 1


def test_a_debugger_stops_only_at_breakpoints_and_changes_nothing(lab):
    line, test = with_raft(lab), "tests/labs/test_2c_persistence.py::test_persist_basic"
    arguments = [test, "--seed", "1", "--junitxml"]
    run(sys.executable, "-m", "pytest", *arguments, "plain.xml", folder=lab)
    session = debugged(sys.executable, lab, [*arguments, "debugged.xml", "--timeout", "1"], [line], pause_s=1.5)
    assert "1 passed" in session.output
    assert len(session.stops) > 3, "the servers are restarted"
    assert set(session.stops) == {("breakpoint", "raft.py", line)}
    assert session.values[:3] == ["Raft 0", "Raft 1", "Raft 2"]
    plain, seen = (
        re.findall(r'"journal.hash" value="(\w+)', (lab / it).read_text()) for it in ("plain.xml", "debugged.xml")
    )
    assert plain == seen != []


THREADS = """
import threading, time

def beat():
    while True:
        time.sleep(0.1)

class Beater(threading.Thread):
    def run(self):
        beat()

class Delegating(threading.Thread):
    def run(self):
        super().run()

class Pulse:
    def __init__(self):
        for thread in threading.Thread(target=beat), Beater(), Delegating(target=beat):
            thread.start()
        for interval in 0.1, 60:
            threading.Timer(interval, beat).start()
"""
CRASH = """
from pulse import Pulse

def test_pulse(own_cluster):
    cluster = own_cluster(Pulse, 1)
    cluster.sleep(0.5)
    cluster.crash(0)
    cluster.sleep(0.5)
"""


@pytest.mark.parametrize("clock", ["virtual", *weekly("real")])
def test_a_debugger_does_not_stop_at_a_crash_in_any_kind_of_thread(tmp_path, clock):
    (tmp_path / "pulse.py").write_text(THREADS)
    (tmp_path / "test_pulse.py").write_text(CRASH)
    session = debugged(sys.executable, tmp_path, ["test_pulse.py", "--seed", "1", "--clock", clock], [])
    assert "1 passed" in session.output
    assert session.stops == []


def test_a_run_that_fails_meets_each_breakpoint_once(lab):
    line = with_raft(lab, MORE + "\n    def get_state(self):\n        return 0, False\n")
    session = debugged(sys.executable, lab, ["-k", "test_initial_election", "--seed", "1"], [line])
    assert "1 failed" in session.output
    assert session.stops == [("breakpoint", "raft.py", line)] * 5, "three servers, and two starts of the judge's own"


# ------------------------------------------------------------------ linters and coverage


def test_a_fresh_lab_is_clean(lab):
    run(BIN / "ruff", "check", "--no-cache", folder=lab)
    run(BIN / "ruff", "format", "--check", "--no-cache", folder=lab)
    usual, of_root = (run(BIN / "pytest", "--co", "-q", *it, folder=lab).split("\n\n")[0] for it in ([], ["."]))
    assert usual == of_root


def test_coverage_has_the_lines_that_ran_and_no_others(lab):
    line = with_raft(lab, MORE + "\n\ndef never_called():\n" + "    print()\n" * 300)
    run(
        sys.executable,
        "-m",
        "pytest",
        "-k",
        "test_re_election",
        "--cov=raft",
        "--cov-report=json",
        "--seed",
        "1",
        folder=lab,
    )
    whole = json.loads((lab / "coverage.json").read_text())["files"]["raft/raft.py"]
    covered = whole["functions"]
    assert covered["never_called"]["executed_lines"] == covered["Raft.install_snapshot"]["executed_lines"] == []
    assert line in whole["executed_lines"]
    assert covered["Raft.request_vote"]["summary"]["percent_covered"] > 80


# ------------------------------------------------------------------ uv and pip

IS_CORRECTED = "from labrpc.errors import IS_CORRECTED"


def update(lab: Path) -> None:
    files = unpacked().files
    corrected = {**files, "labrpc/errors.py": files["labrpc/errors.py"] + b"IS_CORRECTED = True\n"}
    update_to(lab, with_wheel(replace(unpacked(), files=corrected)))


def written(folder: Path, is_edited: bool) -> Path:
    students_lab(folder)
    if is_edited:
        with (folder / "pyproject.toml").open("a") as file:
            file.write("\n[tool.mine]\nedited = true\n")
    return folder


KINDS = pytest.mark.parametrize("is_edited", [False, True], ids=["untouched", "edited"])


@KINDS
def test_an_update_names_the_new_wheel_and_keeps_an_edit(tmp_path, is_edited):
    lab = written(tmp_path / "lab", is_edited)
    update(lab)
    [wheel], settings = lab.glob(".harness/*.whl"), (lab / "pyproject.toml").read_text()
    assert {*re.findall(r"raftlab-.*\.whl", settings)} == {wheel.name}
    assert ("edited = true" in settings) == is_edited
    assert not (lab / "pyproject.toml.new").exists()


@pytest.mark.weekly
@KINDS
def test_uv_runs_the_lab_after_an_update_and_in_a_partners_clone(tmp_path, is_edited):
    lab = written(tmp_path / "my lab", is_edited)
    said = run(BIN / "uv", "run", "-v", "pytest", "-k", "test_initial_election", folder=lab, expected=1)
    assert "is-implemented" in said
    assert not re.search(r"/simple/(my-)?raftlab", said)
    update(lab)
    run(BIN / "uv", "run", "python", "-c", IS_CORRECTED, folder=lab)
    clone = shutil.copytree(lab, tmp_path / "clone", ignore=shutil.ignore_patterns(".venv", "*.egg-info"))
    shutil.rmtree(lab)
    run(BIN / "uv", "run", "--locked", "python", "-c", IS_CORRECTED, folder=clone)


@pytest.mark.weekly
@KINDS
def test_pip_installs_the_updated_lab_without_asking_for_its_name(tmp_path, is_edited):
    lab = written(tmp_path / "C# or 100%41" / "my lab", is_edited)
    update(lab)
    run(BIN / "uv", "venv", folder=lab)
    python = lab / ".venv" / "bin" / "python"
    said = run(
        BIN / "pip",
        "--python",
        python,
        "install",
        "-vv",
        "--no-compile",
        "-c",
        "constraints.txt",
        "-e",
        ".",
        folder=lab,
    )
    assert "/simple/pytest" in said
    assert not re.search(r"/simple/(my-)?raftlab", said)
    run(python, "-c", IS_CORRECTED, folder=lab)


@pytest.mark.weekly
@pytest.mark.parametrize("by_uv", [False, True], ids=["as under pipx", "as under uvx"])
def test_the_commands_that_tester_new_advises_work_without_its_environment(tmp_path, monkeypatch, by_uv):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "bin").mkdir()
    installed = {"uv": BIN / "uv"} if by_uv else {"python3": Path(sys.executable).resolve()}
    for name, program in installed.items():
        (tmp_path / "bin" / name).symlink_to(program)
    monkeypatch.setenv("PATH", os.pathsep.join([str(tmp_path / "bin"), os.defpath]))
    monkeypatch.setenv("UV", "uv") if by_uv else monkeypatch.delenv("UV", raising=False)
    lines = CliRunner().invoke(app, ["new", "lab"]).output.splitlines()
    commands = [line.strip() for line in lines if line.startswith("  ")]
    assert "is-implemented" in run("bash", "-ec", "\n".join(commands) + " -x", folder=tmp_path, expected=1)
