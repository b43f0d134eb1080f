"""What a student does, on Windows Python under Wine. `make test-windows` runs this file; the other targets do not."""

import re
import shutil
import socket
import subprocess
import sys
import zipfile
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tester.instructor.release.release_rules import load_manifest
from tests.harness.tester.course.handed_in import make_folder
from tests.harness.tester.instructor.echo_course import RULES, echo_course

ROOT = Path(__file__).parents[2]
WINE = ROOT / ".venv-windows" / "wine"


def windows(folder, *command, code=0):
    done = subprocess.run(
        [WINE, *command],
        cwd=folder,
        input="",
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
        encoding="utf-8",
        errors="replace",
    )
    assert done.returncode == code, done.stdout
    assert "Traceback" not in done.stdout, done.stdout
    return done.stdout


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    """A new lab in a folder with a blank in its name, with the reference and a mutant beside its skeleton."""
    folder = tmp_path_factory.mktemp("windows")
    assert 'cd "my lab"' in windows(folder, "tester", "new", "my lab")
    lab = folder / "my lab"
    for package in ("mapreduce", "raft", "kvraft", "shardkv", "txnkv"):
        shutil.copytree(ROOT / package, lab / "right" / package)
    subprocess.run([sys.executable, "-m", "tester", "plant", "double-vote", lab / "so wrong"], cwd=ROOT, check=True)
    return lab


def hashes(file):
    cases = ElementTree.parse(file).iter("testcase")
    return {case.get("name"): case.find(".//property[@name='journal_hash']").get("value") for case in cases}


def test_journals_equal_those_of_linux(lab, tmp_path):
    arguments = ["-m", "1A or 2A or 2D or 4B or 5A", "--seed", "1", "-q", "-n", "2"]
    windows(lab, "pytest", *arguments, "--solution=right", "--junitxml=windows.xml")
    subprocess.run(
        [sys.executable, "-m", "pytest", *arguments, f"--junitxml={tmp_path}/linux.xml"], cwd=ROOT, check=True
    )
    assert len(hashes(tmp_path / "linux.xml")) > 50
    assert hashes(lab / "windows.xml") == hashes(tmp_path / "linux.xml")


def test_the_skeleton_says_what_to_write(lab):
    assert "not implemented yet" in windows(lab, "pytest", "-m", "2A", "-q", code=1)


def test_a_failure_is_found_shrunk_replayed_and_drawn(lab):
    hunted = windows(
        lab, "tester", "hunt", "2A", "--solution", "so wrong", "--seed", "1", "--budget", "5s", "--no-dialogues", code=1
    )
    assert "voted for" in hunted or "voted_for" in hunted
    report = windows(
        lab,
        "pytest",
        "-k",
        "many_elections",
        "--runs",
        "10",
        "--seed",
        "1",
        "-x",
        "--solution=so wrong",
        "-n",
        "0",
        "-v",
        code=1,
    )
    printed, (seed,) = re.search(r"replay {2,}(.*)", report)[1], re.findall(r"(?m)^seed {2,}(\d+)", report)
    (lab / "again.bat").write_text(f"{printed} -v\nexit %errorlevel%\n")
    hash_line = re.search(r"hash \w+", report)[0]
    assert hash_line in windows(lab, "cmd", "/c", "again.bat", code=1)
    run = ["test_many_elections", "--seed", seed, "--solution", "so wrong"]
    assert hash_line in windows(lab, "tester", "replay", *run, "-v", code=1)
    assert "shrunk" in windows(lab, "tester", "shrink", *run, "--budget", "5s")
    timeline = windows(lab, "tester", "timeline", f"test_many_elections-seed-{seed}")
    # The judge stops the run when the second vote is sent, so its arrow has no head.
    assert re.findall(r"yes, term \d+ (?:\(sent\) )?-+([>o?])", timeline) == [">", "o"], timeline
    assert "voted_for = " in windows(lab, "tester", "timeline", "--watch", "voted_for")


def test_check_grades_without_the_sandbox_and_says_so(lab):
    said = windows(lab, "tester", "check", "right", "--parts", "1A", "--runs", "1")
    assert "50 of 50 points" in said
    assert "WSL" in said


def test_a_scenario_runs_and_serves_its_metrics(lab):
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    said = windows(
        lab, "tester", "scenario", "leader-churn", "--solution", "right", "--seconds", "8", f"--metrics-port={port}"
    )
    assert "operations are linearizable" in said
    assert "?" not in said, "a character of the charts has no replacement"
    assert (lab / ".raftlab" / "scenarios" / "leader-churn-1.html").is_file()


def test_the_demo_runs(tmp_path):
    assert "replay" in windows(tmp_path, "tester", "demo")


def test_an_update_of_a_new_lab_changes_nothing(lab):
    before = (lab / "release.json").read_bytes()
    windows(lab, "tester", "update")
    assert (lab / "release.json").read_bytes() == before


ENDLESS = """
import pytest

@pytest.mark.parametrize("servers", [3, 5])
def test_endless(raft_cluster, servers):
    cluster = raft_cluster(servers=servers)
    while True:
        cluster.sleep(1e-6)
"""


def test_a_time_limit_ends_one_test_and_not_the_session(lab):
    (lab / "endless.py").write_text(ENDLESS)
    said = windows(lab, "pytest", "endless.py", "--solution=right", "--timeout", "2", code=1)
    assert "more than 2 s of real time" in said
    assert "2 failed" in said


def test_the_real_clock_works(lab):
    windows(lab, "pytest", "-k", "test_initial_election", "--clock", "real", "--solution=right")


@pytest.mark.parametrize(
    ("command", "code"),
    [("pytest -m 2A --servers processes", 4), ("tester hunt 2A -n 2", 2), ("tester grade right --out grades", 2)],
)
def test_what_needs_fork_names_wsl(lab, command, code):
    assert "WSL" in windows(lab, *command.split(), code=code)


@pytest.fixture
def clone(tmp_path, monkeypatch):
    """A copy of the project that allows the versions which Wine can load. pip finds only those."""
    clone = tmp_path / "clone"
    make_folder(clone, {file: place.read_bytes() for file, place in load_manifest(ROOT).places.items()})
    shutil.copy(WINE.with_name("constraints.txt"), clone)
    settings = clone / "pyproject.toml"
    settings.write_text(re.sub(r'"typer>=[\d.]+"', '"typer"', settings.read_text()))
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", f"Z:{WINE.with_name('wheels')}")
    return clone


def test_one_command_makes_a_lab_with_an_environment(clone, tmp_path):
    made = windows(clone, WINE.with_name("python") / "python.exe", "-m", "raftlab.new", r"..\my lab")

    assert r".venv\Scripts\activate" in made
    printed = windows(tmp_path / "my lab", r".venv\Scripts\pytest.exe", "-m", "2A", code=1)
    assert printed.startswith("=")
    assert "not implemented yet" in printed


@pytest.mark.parametrize("command", ["new", "release"])
def test_one_command_sets_up_a_lab_and_repairs_it(clone, tmp_path, command):
    lab, python = tmp_path / "C# lab", WINE.with_name("python") / "python.exe"
    subprocess.run([sys.executable, "-m", "tester", command, lab], cwd=clone, check=True)
    (lab / ".venv" / "Scripts").mkdir(parents=True)
    (lab / ".venv" / "Scripts" / "python.exe").write_text("not a program")

    assert r".venv\Scripts\activate" in windows(lab, python, "install.py")

    assert windows(lab, python, "install.py", "--quiet") == ""
    assert "not implemented yet" in windows(lab, r".venv\Scripts\pytest.exe", "-k", "test_initial_election", code=1)


def test_a_student_hands_in_from_the_lab_of_a_course_with_a_time_zone(clone, tmp_path):
    course = echo_course(tmp_path / "course")
    (course / "course.toml").write_text(f'timezone = "Europe/Berlin"\n{RULES}')
    lab = tmp_path / "lab"
    release = [sys.executable, "-m", "tester", "release", lab, "--course", course / "course.toml"]
    subprocess.run(release, cwd=clone, check=True)
    shutil.copy(course / "class" / "ann" / "echo" / "__init__.py", lab / "echo")
    windows(lab, WINE.with_name("python") / "python.exe", "install.py")

    said = windows(lab, r".venv\Scripts\tester.exe", "check", "--parts", "7A", "--hand-in", "hand-in.zip")

    assert "100 of 100 points" in said
    with zipfile.ZipFile(lab / "hand-in.zip") as archive:
        assert "echo/__init__.py" in archive.namelist()
