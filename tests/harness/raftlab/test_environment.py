"""An environment is kept if it works, and made anew if not. These tests borrow our packages, and install none."""

from __future__ import annotations

import shutil
import sys
import sysconfig
from pathlib import Path

import pytest

from raftlab import environment as module
from raftlab import install as installer
from raftlab.environment import Environment
from raftlab.find_python import SetUpError

pytestmark = pytest.mark.slow

SITE = "lib/python{}.{}/site-packages".format(*sys.version_info)


def set_up(folder: Path) -> Environment:
    environment = Environment(folder)

    def install() -> None:
        (environment.place / SITE / "ours.pth").write_text(sysconfig.get_path("purelib"))
        for name in ("pytest", "tester"):
            environment.program(name).write_text(f"#!{environment.python}\n")

    environment.set_up(install)
    return environment


@pytest.fixture
def lab(tmp_path, monkeypatch) -> Path:
    """A lab that is set up, with a package that the student has added, and notes inside the environment."""
    run = module.run

    def run_without_pip(*command):
        return run(*command, "--without-pip") if "venv" in command else run(*command)

    monkeypatch.setattr(module, "run", run_without_pip)
    set_up(tmp_path / "lab")
    (tmp_path / "lab/.venv" / SITE / "added.py").touch()
    (tmp_path / "lab/.venv/notes.txt").write_text("mine")
    return tmp_path / "lab"


def replace_python(place: Path, script: str | None) -> None:
    python = place / "bin/python"
    python.unlink()
    if script is None:
        python.symlink_to("/opt/homebrew/Cellar/gone/python")
    else:
        python.write_text(f"#!/bin/sh\n{script}\n")
        python.chmod(0o755)


DAMAGE = {
    "dead link": lambda place: replace_python(place, None),
    "old Python": lambda place: replace_python(place, f"""echo '["", "{place}", [3, 9], true, true]'"""),
    "upgraded system": lambda place: (place / SITE).parent.rename(place / "lib/python3.0"),
    "half made": lambda place: (place / "pyvenv.cfg").unlink(),
    "damaged package": lambda place: (place / SITE / "greenlet.py").write_text("raise ImportError"),
}


@pytest.mark.parametrize("damage", DAMAGE.values(), ids=DAMAGE)
def test_a_broken_environment_is_made_anew_and_other_files_stay(lab, damage):
    damage(lab / ".venv")
    assert not Environment(lab).is_ready()
    assert set_up(lab).is_ready()
    assert list(lab.rglob("added.py")) == []
    assert (lab / ".venv/notes.txt").read_text() == "mine"


def test_a_copy_of_a_lab_gets_an_environment_of_its_own(lab):
    copy = shutil.copytree(lab, lab.with_name("copy"), symlinks=True)
    assert not Environment(copy).is_ready()
    assert str(copy) in (set_up(copy).place / "bin/activate").read_text()
    assert Environment(lab).is_ready()


@pytest.mark.parametrize("file", ["constraints.txt", "pyproject.toml", ".harness/new.whl"])
def test_an_outdated_environment_keeps_what_the_student_has_added(lab, file):
    (lab / file).parent.mkdir(exist_ok=True)
    (lab / file).write_text("new")
    assert not Environment(lab).is_ready()
    assert set_up(lab).is_ready()
    assert (lab / ".venv" / SITE / "added.py").exists()


@pytest.mark.weekly
def test_a_broken_environment_behind_a_link_is_left_alone(lab):
    shared = (lab / ".venv").rename(lab.with_name("shared"))
    (lab / ".venv").symlink_to(shared)
    replace_python(shared, None)
    assert set_up(lab).is_ready()
    assert (shared / SITE / "added.py").exists()


def test_a_failed_installation_deletes_nothing_and_is_not_ready(lab):
    environment = Environment(lab)
    with pytest.raises(SetUpError, match="not ready"):
        environment.set_up(lambda: module.run("false"))
    assert not environment.is_ready()
    assert (lab / ".venv" / SITE / "added.py").exists()


def test_a_file_in_the_way_is_named_and_kept(tmp_path):
    (tmp_path / ".venv").write_text("mine")
    with pytest.raises(SetUpError, match="is a file"):
        set_up(tmp_path)
    assert (tmp_path / ".venv").read_text() == "mine"


@pytest.mark.parametrize(
    ("commands", "expected"),
    [(["--for-demo", "--for-demo", "--quiet"], [".", ".[dev]"]), (["--quiet", "--for-demo", "--quiet"], [".[dev]"])],
    ids=["demo first", "tools first"],
)
def test_the_developers_tools_are_installed_once_and_never_for_the_demo(lab, monkeypatch, commands, expected):
    (lab / "tester/instructor").mkdir(parents=True)
    (lab / ".venv/ready").unlink()
    installed = []
    monkeypatch.setattr(installer, "_uv_installs", lambda _, arguments: installed.append(arguments[-1]) or True)

    for option in commands:
        monkeypatch.setattr(sys, "argv", ["install.py", option])
        installer.main(lab)

    assert installed == expected


def test_an_environment_is_outdated_once_the_courses_python_is_installed(lab, monkeypatch):
    (lab / "release.json").write_text('{"python": "3.99"}')
    monkeypatch.setattr(module, "find_version", {}.get)
    assert Environment(lab).is_ready()

    monkeypatch.setattr(module, "find_version", {"3.99": module.examine(sys.executable)}.get)
    assert not Environment(lab).is_ready()
    assert Environment(lab, only_this_python=True).is_ready()
