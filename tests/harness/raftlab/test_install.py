"""`python3 install.py` and `make` set up a lab from a real Python 3.9, and the installation needs no .pth file."""

from __future__ import annotations

import glob
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from raftlab.find_python import examine
from tester.instructor.release.release_rules import load_manifest
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import blocks_of, commands_of
from tests.harness.docs.pasting import paste
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.raftlab.handout_0 import follow_handout_0
from tests.harness.released.releases import check_out
from tests.harness.report_reading import flattened
from tests.harness.students_labs import students_lab
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

UV = Path(sys.executable).with_name("uv")


def run(folder: Path, *command: str | Path, expected: int = 0, **added: str) -> str:
    variables = outside_of_pytest("PYTHONPATH") | added
    done = subprocess.run(command, cwd=folder, env=variables, capture_output=True, text=True, check=False)
    assert done.returncode == expected, done.stdout + done.stderr
    return done.stdout + done.stderr


def clone(folder: Path) -> Path:
    return make_folder(folder, {file: place.read_bytes() for file, place in load_manifest(ROOT).places.items()})


@pytest.fixture(scope="module")
def old(tmp_path_factory) -> Path:
    """A folder for PATH whose `python3` is a real Python 3.9, as Apple's is."""
    places = [f"{ROOT}/.venv-pythons/3.9/bin/python", "python3.9", "/usr/bin/python3"]
    places += glob.glob(os.path.expanduser("~/.pyenv/versions/3.9*/bin/python"))
    found = next((python for python in map(examine, places) if python and python.version == (3, 9)), None)
    if found is None:
        pytest.skip("there is no Python 3.9 here: python -P tests/harness/pythons.py --download 3.9")
    folder: Path = tmp_path_factory.mktemp("old")
    (folder / "python3").symlink_to(found.base)
    return folder


@pytest.fixture(scope="module")
def old_then_new(old, tmp_path_factory) -> str:
    """A PATH with Python 3.9 first, and this Python behind it."""
    new = tmp_path_factory.mktemp("new")
    (new / "python3").symlink_to(sys._base_executable)
    return os.pathsep.join([str(old), str(new), os.defpath])


@pytest.fixture(scope="module")
def index(tmp_path_factory) -> None:
    download = [sys.executable, "-m", "pip", "download", "--no-deps", "--retries", "0", "tomli-w"]
    if subprocess.run(download, cwd=tmp_path_factory.mktemp("index"), capture_output=True, check=False).returncode:
        pytest.skip("no package index can be reached")


def hide_pth_files(lab: Path) -> None:
    """Does what iCloud's flag amounts to: Python no longer reads these files."""
    files = list(lab.glob(".venv/lib/*/site-packages/*.pth"))
    assert files
    for file in files:
        file.unlink()


@pytest.mark.usefixtures("index")
def test_a_newcomer_pastes_handout_0_into_zsh(old, old_then_new, tmp_path):
    lab = students_lab(tmp_path / "C# and Raft" / "größe")
    run(lab, old / "python3", "-m", "venv", "--without-pip", ".venv")  # a first try by hand
    set_up, failing, passing, _ = (
        [command.text for command in commands_of(block)]
        for block in blocks_of(lab / "docs/handouts/0.md")
        if block.kind == "console"
    )
    variables = outside_of_pytest("PYTHONPATH") | {"PATH": old_then_new}

    printed = paste("zsh", [*set_up, *failing], lab, variables)
    assert f"  {set_up[1]}\n  pytest -m 2A --seed 1\n" in printed
    assert "rule is-implemented" in flattened(printed)

    follow_handout_0(lab)
    work = (lab / "raft/raft.py").read_bytes()
    assert run(lab, "python3", "install.py", "--quiet", PATH=old_then_new) == "", "nothing is installed again"
    assert (lab / "raft/raft.py").read_bytes() == work
    assert "10 of 10 points" in paste("zsh", [set_up[1], *passing], lab, variables)


@pytest.mark.parametrize("kind", ["lab", "clone"])
def test_with_only_python_3_9_two_lines_say_what_to_install(kind, old, tmp_path):
    if sys.platform != "linux":
        pytest.skip("the set-up would find this Mac's newer Python in one of the usual folders")
    lab = tmp_path / "lab"
    if kind == "clone":
        folder, arguments = ROOT, ["-B", "-m", "raftlab.new", lab]
    else:
        folder, arguments = students_lab(lab), ["install.py"]
    printed = run(folder, old / "python3", *arguments, expected=2, PATH=str(old), HOME=str(tmp_path))
    needed, remedy = printed.splitlines()
    assert "3.15 or newer" in needed
    assert "install Python 3.15" in remedy
    assert not (lab / ".venv").exists()


def test_make_uses_the_python_that_it_is_told_to(old, old_then_new, tmp_path):
    lab = students_lab(tmp_path)
    assert "3.15 or newer" in run(lab, "make", "2A", f"PYTHON={old / 'python3'}", expected=2, PATH=old_then_new)
    assert not (lab / ".venv").exists()


@pytest.mark.weekly
@pytest.mark.usefixtures("index")
def test_make_finds_a_newer_python_and_repairs_what_homebrew_has_broken(old_then_new, tmp_path):
    lab = tmp_path / "lab"
    run(ROOT, "make", "lab", f"DIR={lab}", PATH=old_then_new)
    assert run(lab, "python3", "install.py", "--quiet", PATH=old_then_new) == ""
    for python in list(lab.glob(".venv/bin/python*")):
        python.unlink()
        python.symlink_to(tmp_path / "Cellar" / "python")
    assert "rule is-implemented" in flattened(run(lab, "make", "2A", expected=2, PATH=old_then_new))


@pytest.mark.usefixtures("index")
def test_without_pth_files_each_package_comes_from_a_clone_from_any_folder(tmp_path):
    lab, python = clone(tmp_path / "lab"), tmp_path / "lab/.venv/bin/python"
    run(lab, UV, "venv", "--python", sys.executable)
    run(lab, UV, "pip", "install", "--python", python, "-c", "constraints.txt", "-e", ".")
    run(lab, python.with_name("pytest"), "-m", "2A", "--collect-only", "-Werror::pytest.PytestAssertRewriteWarning")
    hide_pth_files(lab)
    (lab / "raft/later.py").write_text("print(__file__)")

    assert run(tmp_path, python, "-m", "raft.later") == f"{lab}/raft/later.py\n"
    for package in ("labrpc", "raftlab", "tester", "mapreduce"):
        imported = run(tmp_path, python, "-I", "-c", f"import {package}; print({package}.__file__)")
        assert imported == f"{lab}/{package}/__init__.py\n"
    assert str(lab) in run(tmp_path, python.with_name("tester"), "--version")

    moved = lab.rename(tmp_path / "moved")
    assert "run install.py" in run(tmp_path, moved / ".venv/bin/python", "-c", "import raft", expected=1)


@pytest.mark.usefixtures("index")
@pytest.mark.parametrize("write", [students_lab, clone])
def test_an_editor_on_the_folder_above_finds_the_students_own_files(write, tmp_path):
    lab, python = write(tmp_path / "lab"), tmp_path / "lab/.venv/bin/python"
    run(lab, UV, "venv", "--python", sys.executable)
    run(lab, UV, "pip", "install", "--python", python, "-c", "constraints.txt", "-e", ".")
    (lab / "raft/later.py").write_text("TERM = 0")
    (lab / "kvraft/mine.py").write_text("from raft import Raft\nfrom raft.later import TERM\n")

    assert "0 errors" in run(tmp_path, UV.with_name("pyright"), "--pythonpath", python, "lab/kvraft/mine.py")
    as_jedi_does = "from importlib.util import find_spec; print(find_spec('raft').origin)"
    assert run(tmp_path, python, "-c", as_jedi_does) == f"{lab}/raft/__init__.py\n"
    (tmp_path / "other/raft").mkdir(parents=True)
    (tmp_path / "other/raft/__init__.py").touch()
    assert str(tmp_path / "other") in run(tmp_path, python, "-c", as_jedi_does, PYTHONPATH=str(tmp_path / "other"))


@pytest.mark.weekly
@pytest.mark.usefixtures("index")
def test_an_update_and_the_set_up_mend_a_released_lab_that_icloud_has_broken(tmp_path):
    source, lab = check_out("0.4.0", tmp_path / "source"), tmp_path / "lab"
    run(source, sys.executable, "-m", "tester", "release", lab)
    run(lab, UV, "venv", "--python", sys.executable)
    run(lab, UV, "pip", "install", "--python", ".venv", "-c", "constraints.txt", "-e", ".")
    hide_pth_files(lab)
    collect = lab / ".venv/bin/pytest", "-m", "2A", "--collect-only"
    assert "No module named 'raftlab'" in run(lab, collect[0].with_name("tester"), "--version", expected=1)

    code, printed = run_tester("update", str(lab))
    assert (code, "python3 install.py" in printed) == (0, True)
    run(lab, sys._base_executable, "install.py")

    hide_pth_files(lab)
    assert "test_initial_election" in run(lab, *collect)


def test_a_lab_without_its_wheel_says_so(tmp_path):
    lab = students_lab(tmp_path)
    shutil.rmtree(lab / ".harness")
    assert ".harness" in run(lab, sys.executable, "install.py", expected=2)
