"""Under a Python that is too old, the set-up finds a newer one, or says where to get it."""

from __future__ import annotations

import json
import os
import re
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from raftlab import find_python as finder
from raftlab.find_python import SetUpError, examine, find_python, find_version, how_to_install


@pytest.fixture(autouse=True)
def machine(tmp_path, monkeypatch) -> None:
    """A machine whose only Python is the running one, which counts as too old."""
    monkeypatch.setattr(finder, "OLDEST", (3, 50))
    monkeypatch.setattr(finder, "_USUAL_FOLDERS", {sys.platform: [f"{tmp_path}/Versions/*/bin"]})
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PATH", os.pathsep.join(str(tmp_path / name) for name in ("first", "absent", "shims", "last")))
    (tmp_path / "shims").mkdir()


def fake(file: Path, minor: int = 50, *, is_cpython: bool = True, has_ensurepip: bool = True, code: int = 0) -> str:
    file.parent.mkdir(parents=True, exist_ok=True)
    answer = json.dumps([str(file), "", [3, minor], is_cpython, has_ensurepip])
    file.write_text(f"#!/bin/sh\necho '{answer}'\nexit {code}\n")
    file.chmod(0o755)
    return str(file)


@pytest.mark.slow
def test_a_real_python_is_described():
    python = examine(sys.executable)
    assert (python.prefix, python.version, python.is_cpython) == (sys.prefix, sys.version_info[:2], True)
    assert examine(python.base).prefix == sys.base_prefix


@pytest.mark.parametrize(
    "place",
    [
        "first/python3.50",
        "last/python3",
        "last/python",
        "versions/3.50/bin/python",
        "Versions/3.50/bin/python3",
        ".local/share/uv/python/cpython/bin/python3",
    ],
)
def test_a_newer_python_is_found_behind_an_old_one(tmp_path, place):
    fake(tmp_path / "first/python3", 9)
    newer = fake(tmp_path / place)
    assert find_python().base == newer


def test_what_cannot_run_the_lab_is_passed_over(tmp_path):
    fake(tmp_path / "first/python", is_cpython=False)
    fake(tmp_path / "first/python3", has_ensurepip=False)
    fake(tmp_path / "first/python3.50-config")
    (tmp_path / "first/python3.51").symlink_to("gone")
    (tmp_path / "first/python3.52").write_text("not a program")
    fake(tmp_path / "shims/python3.50", code=127)
    fake(tmp_path / "last/python3.100", 100)
    right = fake(tmp_path / "last/python3.99", 99)
    assert find_python().base == right


@pytest.mark.parametrize("only_this", [False, True], ids=["there is none", "the user has named the old one"])
def test_two_lines_say_what_to_install(tmp_path, only_this):
    fake(tmp_path / "last/python3", 50 if only_this else 9)
    with pytest.raises(SetUpError) as refused:
        find_python(only_this=only_this)
    needed, remedy = str(refused.value).splitlines()
    assert "3.50 or newer" in needed
    assert "install Python 3.50" in remedy


@pytest.mark.parametrize(
    ("platform", "programs", "commands"),
    [
        ("linux", [], ["pipx run uv python install 3.50", "sudo apt install pipx"]),
        ("linux", ["pipx"], ["pipx run uv python install 3.50"]),
        ("linux", ["uv"], ["uv python install 3.50"]),
        ("darwin", [], ["brew install python@3.50"]),
        ("win32", [], []),
    ],
)
def test_the_advice_suits_the_system_and_its_programs(monkeypatch, platform, programs, commands):
    monkeypatch.setattr(finder, "sys", SimpleNamespace(platform=platform))
    monkeypatch.setattr(finder, "shutil", SimpleNamespace(which=programs.__contains__))
    advice = how_to_install("3.50")
    assert re.findall("`(.*?)`", advice) == commands
    assert ("python.org" in advice) == (platform != "linux")


def test_a_python_without_venv_gets_the_name_of_its_package(tmp_path):
    fake(tmp_path / "last/python3", has_ensurepip=False)
    with pytest.raises(SetUpError, match=r"apt install python3\.50-venv"):
        find_python()


def test_the_courses_version_is_found_behind_others(tmp_path):
    fake(tmp_path / "first/python3", 52)
    fake(tmp_path / "first/python3.51", 51, has_ensurepip=False)
    right = fake(tmp_path / "last/python3.51", 51)
    assert find_version("3.51").base == right
    assert find_version("3.53") is None
