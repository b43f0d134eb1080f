"""`tester update`: corrections get into a tree that somebody works in, and nothing of theirs is lost."""

from __future__ import annotations

import errno
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest
from typer.testing import CliRunner

from labrpc.errors import UsageError
from tester.cli import app
from tester.course.update.changes import Release
from tester.course.update.marker import MARKER, marker_of
from tester.course.update.released_copies import COPIES
from tests.harness.verdicts import golden_error

RAFT = '''class Raft:
    def start(self, command):
        """Appends a command."""
        raise NotImplementedError("2B: append the command")
'''
TEST = "def test_votes(raft_cluster):\n    raft_cluster(servers=3).one_leader()\n"

FIRST = {
    "Makefile": "all:\n",
    "README.md": "# The lab\n",
    "pyproject.toml": '[project]\nversion = "0.1.0"\ndependencies = ["rich"]\n',
    "docs/handouts/2a.md": "Elections.\n",
    "docs/handouts/4a.md": "The service.\n",
    "docs/old.md": "No longer true.\n",
    "kvraft/server.py": "class KVServer:\n    def get(self, args): ...\n",
    "labrpc/__init__.py": "",
    "labrpc/network.py": "SPEED = 1\n",
    "labrpc/old/clock.py": "",
    "raft/raft.py": RAFT,
    "tester/parts.py": 'PARTS = {"2A": "elections", "4A": "the service"}\n',
    "tests/labs/test_2a_election.py": TEST,
    "tests/labs/test_4a_service.py": "def test_service(): ...\n",
}
"""A small lab."""

NEXT = FIRST | {
    "docs/handouts/2a.md": "Elections, corrected.\n",
    "docs/handouts/2e.md": "Slow links.\n",
    "kvraft/server.py": "class KVServer:\n    def get(self, args): ...\n    def put(self, args): ...\n",
    "labrpc/network.py": "SPEED = 2\n",
    "labrpc/clock.py": "",
    "raft/raft.py": RAFT + '\n    def transfer(self, to):\n        raise NotImplementedError("2E: let `to` lead")\n',
    "tester/parts.py": 'PARTS = {"2A": "elections", "2E": "slow links", "4A": "the service"}\n',
    "tests/labs/test_2a_election.py": TEST.replace("3", "5"),
    "tests/labs/test_2e_slow.py": "def test_slow(): ...\n",
}
"""The lab with corrections and one more part."""
del NEXT["docs/old.md"], NEXT["labrpc/old/clock.py"]


def release_of(files: Mapping[str, str]) -> Release:
    return Release(("raft", "kvraft"), {file: text.encode() for file, text in files.items()})


def write(folder: Path, files: Mapping[str, str]) -> None:
    for file, text in files.items():
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        (folder / file).write_text(text)


def contents(folder: Path) -> dict[str, str]:
    files = (path for path in folder.rglob("*") if path.is_file() and ".git" not in path.parts)
    files = (path for path in files if path != folder / COPIES)
    return {path.relative_to(folder).as_posix(): path.read_text() for path in files}


@pytest.fixture
def tree(tmp_path) -> Path:
    """A student's tree of the first release, in which nothing is written yet."""
    write(tmp_path / "lab", FIRST)
    (tmp_path / "lab" / MARKER).write_bytes(marker_of(("raft", "kvraft"), release_of(FIRST).files).text())
    return tmp_path / "lab"


@pytest.fixture(autouse=True)
def newest(monkeypatch) -> Release:
    """The release that trees are updated to."""
    release = release_of(NEXT)
    monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: release)
    return release


def update(tree: Path, *options: str) -> str:
    done = CliRunner().invoke(app, ["update", str(tree), *options], env={"COLUMNS": "200"})
    if done.exception is not None:
        raise done.exception
    return done.output


@pytest.mark.smoke("tester update")
def test_a_tree_in_which_nothing_is_written_becomes_the_release(tree, newest):
    told = update(tree)
    after = contents(tree)
    assert after.pop(MARKER) == marker_of(newest.student, newest.files).text().decode()
    assert after == NEXT
    assert told.splitlines() == [
        "new      docs/handouts/2e.md",
        "new      labrpc/clock.py",
        "new      tests/labs/test_2e_slow.py",
        "changed  docs/handouts/2a.md",
        "changed  kvraft/server.py",
        "changed  labrpc/network.py",
        "changed  raft/raft.py",
        "changed  tester/parts.py",
        "changed  tests/labs/test_2a_election.py: changed test_votes",
        "removed  docs/old.md",
        "removed  labrpc/old/clock.py",
    ]
    assert not (tree / "labrpc" / "old").exists()
    assert [*(tree / ".raftlab").iterdir()] == [tree / COPIES]
    assert "is up to date with the lab in" in update(tree)


@pytest.mark.slow
@pytest.mark.parametrize("file", ["tests/labs/test_2a_election.py", "tests/labs/test_2e_slow.py", "labrpc/network.py"])
def test_an_edit_can_be_undone_before_the_update_is_committed(tree, file):
    update(tree)
    write(tree, {file: "edited = 1"})
    assert CliRunner().invoke(app, ["restore", str(tree)]).exit_code == 0
    assert contents(tree)[file] == NEXT[file]


@pytest.mark.slow
def test_damaged_copies_restore_nothing(tree):
    update(tree)
    write(tree, {"tests/labs/test_2e_slow.py": "edited = 1", COPIES: "damaged"})
    assert isinstance(CliRunner().invoke(app, ["restore", str(tree)]).exception, UsageError)


def test_what_the_student_wrote_stays(tree):
    own = {
        "raft/raft.py": "class Raft:\n    def start(self, command): return 1\n",
        "raft/log.py": "class Log: ...\n",
        "tests/labs/test_mine.py": "def test_mine(): ...\n",
        "docs/notes.md": "Terms are clocks.\n",
        "todo.txt": "snapshots\n",
        ".raftlab/failures/test_votes-seed-1/run.journal": "kept\n",
        "README.md": "# My notes\n",
    }
    write(tree, own)
    told = update(tree)
    after = contents(tree)
    assert {file: after[file] for file in own} == own
    assert after["kvraft/server.py"] == NEXT["kvraft/server.py"]
    assert not any(file.startswith("kept-edits") for file in after)
    assert "your raft/ lacks:\n  Raft.transfer  2E: let `to` lead\n" in told


@pytest.mark.slow
def test_skeletons_are_not_replaced_for_a_docstring_alone(tree, monkeypatch):
    """In a course's repository that would be a conflict with each student's code."""
    reworded = release_of(FIRST | {"raft/raft.py": RAFT.replace("Appends a", "Appends the")})
    monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: reworded)
    update(tree)
    assert (tree / "raft/raft.py").read_text() == RAFT
    monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: release_of(NEXT))
    update(tree)
    assert (tree / "raft/raft.py").read_text() == NEXT["raft/raft.py"]


def test_an_edited_test_is_replaced_and_the_edits_are_kept_and_named(tree):
    edited = TEST.replace("    raft", "    print('here')\n    raft")
    write(tree, {"tests/labs/test_2a_election.py": edited, "docs/old.md": "My remarks.\n"})
    told = update(tree)
    after = contents(tree)
    assert after["tests/labs/test_2a_election.py"] == NEXT["tests/labs/test_2a_election.py"]
    [kept] = (tree / "kept-edits").iterdir()
    assert contents(kept) == {"tests/labs/test_2a_election.py": edited, "docs/old.md": "My remarks.\n"}
    place = kept.relative_to(tree).as_posix()
    assert f"saved in {place}/:\n  docs/old.md\n  tests/labs/test_2a_election.py\n" in told


def test_edits_stay_in_place_where_the_release_changes_nothing(tree):
    write(tree, {"tests/labs/test_4a_service.py": "def test_service(): print()\n"})
    told = update(tree)
    assert (tree / "tests/labs/test_4a_service.py").read_text() == "def test_service(): print()\n"
    assert "because the release does not change the files:\n  tests/labs/test_4a_service.py\n" in told
    assert not (tree / "kept-edits").exists()


@pytest.mark.slow
def test_settings_that_were_changed_stay_with_the_new_ones_beside_them(tree, monkeypatch):
    newer = release_of(NEXT | {"Makefile": "all: test\n", "pyproject.toml": '[project]\nversion = "0.2.0"\n'})
    monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: newer)
    write(tree, {"Makefile": "all:\nmine:\n"})
    told = update(tree)
    after = contents(tree)
    assert (after["Makefile"], after["Makefile.new"]) == ("all:\nmine:\n", "all: test\n")
    assert 'version = "0.2.0"' in after["pyproject.toml"]
    assert "  Makefile (the new version is in Makefile.new)\n" in told
    (tree / "Makefile.new").unlink()
    assert "Makefile.new" not in update(tree), "it is said once"


def test_packages_that_the_lab_needs_now_are_to_be_installed(tree, monkeypatch):
    needs = release_of(NEXT | {"pyproject.toml": '[project]\nversion = "0.1.0"\ndependencies = ["rich", "attrs"]\n'})
    monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: needs)
    assert "the lab needs more packages now; run: python3 install.py" in update(tree)


# ------------------------------------------------------------------ what a course left out


@pytest.mark.slow
def test_parts_that_a_course_left_out_stay_out_and_new_parts_come(tree):
    for file in ("tests/labs/test_4a_service.py", "docs/handouts/4a.md"):
        (tree / file).unlink()
    told = update(tree)
    after = contents(tree)
    assert not [file for file in after if "4a" in file]
    assert {"tests/labs/test_2e_slow.py", "docs/handouts/2e.md"} <= after.keys()
    assert "your lab lacks (`tester update --restore` adds them):\n  part 4A\n" in told
    assert "part 4A" in update(tree)
    update(tree, "--restore")
    assert "tests/labs/test_4a_service.py" in contents(tree)


def test_parts_that_the_courses_release_never_had_stay_out(tree):
    files = {file: text for file, text in FIRST.items() if "4a" not in file}
    (tree / MARKER).write_bytes(marker_of(("raft", "kvraft"), release_of(files).files).text())
    for file in FIRST.keys() - files:
        (tree / file).unlink()
    update(tree)
    assert not [file for file in contents(tree) if "4a" in file]


def test_from_the_courses_own_release_all_of_it_comes(tree, newest, monkeypatch):
    """A course may hand out its parts one by one."""
    (tree / "tests/labs/test_4a_service.py").unlink()
    own = replace(newest, is_courses_own=True)
    monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: own)
    update(tree)
    assert "tests/labs/test_4a_service.py" in contents(tree)


def test_a_page_that_was_deleted_stays_away_but_the_lab_is_made_whole(tree):
    (tree / "docs/handouts/2a.md").unlink()
    (tree / "labrpc/network.py").unlink()
    told = update(tree)
    assert "your lab lacks (`tester update --restore` adds them):\n  docs/handouts/2a.md\n" in told
    assert (tree / "labrpc/network.py").read_text() == NEXT["labrpc/network.py"]


@pytest.mark.slow
def test_the_courses_rules_stay_and_it_says_if_they_name_a_test_that_is_gone(tree):
    rules = "[test.test_initial_election]\npoints = 5\n"
    marker = marker_of(("raft", "kvraft"), release_of(FIRST | {"course.toml": rules}).files)
    write(tree, {"course.toml": rules, MARKER: marker.text().decode()})
    assert "course" not in update(tree)
    assert (tree / "course.toml").read_text() == rules
    (tree / "course.toml").write_text("[test.test_first_election]\npoints = 5\n")
    assert "there is no graded test test_first_election; " in update(tree)


# ------------------------------------------------------------------ trees without release.json


@pytest.mark.slow
def test_without_a_marker_everything_that_is_replaced_is_kept(tree):
    (tree / MARKER).unlink()
    write(tree, {"raft/raft.py": "mine", "tests/labs/test_mine.py": "", "labrpc/network.py": "print()\n"})
    told = update(tree)
    after = contents(tree)
    assert {"raft/raft.py", "tests/labs/test_mine.py"} <= after.keys()
    assert after["labrpc/network.py"] == NEXT["labrpc/network.py"]
    [kept] = (tree / "kept-edits").iterdir()
    assert contents(kept)["labrpc/network.py"] == "print()\n"
    assert "labrpc/old/clock.py" in contents(kept)
    assert f"your edits cannot be detected: {len(contents(kept))} replaced files are saved in" in told
    assert "is up to date" in update(tree)


@pytest.mark.slow
def test_a_marker_that_was_deleted_is_found_in_git(tree):
    def git(*arguments: str) -> None:
        subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=b", *arguments], cwd=tree, check=True)

    git("init", "-q")
    git("add", ".")
    git("commit", "-q", "-m", "the lab")
    git("rm", "-q", MARKER)
    git("commit", "-q", "-m", "what is this file?")
    update(tree)
    assert not (tree / "kept-edits").exists()
    assert (tree / "labrpc/network.py").read_text() == NEXT["labrpc/network.py"]


# ------------------------------------------------------------------ what goes wrong


@pytest.mark.slow
def test_a_dry_run_says_the_same_and_writes_nothing(tree):
    write(tree, {"tests/labs/test_2a_election.py": "print()\n", "raft/raft.py": "mine", "README.md": "mine"})
    before = contents(tree)
    told = update(tree, "--dry-run")
    assert contents(tree) == before
    assert told == update(tree) + "nothing was written (--dry-run)\n"


@pytest.mark.slow
def test_interrupted_at_any_step_it_can_be_run_again(tree, tmp_path, monkeypatch):
    """Each step that changes the tree is the last one once."""
    write(tree, {"tests/labs/test_2a_election.py": "print()\n", "docs/old.md": "mine", "raft/raft.py": "mine"})
    (tree / "tests/labs/test_4a_service.py").unlink()
    whole = shutil.copytree(tree, tmp_path / "whole")
    kept = "  docs/old.md\n  tests/labs/test_2a_election.py\n"
    assert kept in update(whole)
    steps = 0
    while True:
        torn = shutil.copytree(tree, tmp_path / f"torn-{steps}")
        left = iter(range(steps))

        def step(function, left=left):
            def counted(*arguments, **options):
                if next(left, None) is None:
                    raise KeyboardInterrupt
                return function(*arguments, **options)

            return counted

        with monkeypatch.context() as broken:
            broken.setattr(shutil, "move", step(shutil.move))
            broken.setattr(Path, "unlink", step(Path.unlink))
            broken.setattr(Path, "write_bytes", step(Path.write_bytes))
            done = CliRunner().invoke(app, ["update", str(torn)])
        if done.exit_code == 0:
            break
        assert kept in update(torn)
        assert contents(torn) == contents(whole), f"after {steps} steps"
        steps += 1
    assert steps > 20


@pytest.mark.slow
def test_a_full_disk_leaves_the_tree_as_it_was(tree, monkeypatch):
    before = contents(tree)

    def full(path: Path, content: bytes) -> int:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(path))

    with monkeypatch.context() as disk:
        disk.setattr(Path, "write_bytes", full)
        with pytest.raises(UsageError, match=r"cannot be updated: \[Errno 28\].*the update can be run again"):
            update(tree)
    assert contents(tree) == before


def test_a_folder_that_leads_elsewhere_is_not_written_to(tree, tmp_path):
    (tree / "labrpc").rename(tmp_path / "shared")
    (tree / "labrpc").symlink_to(tmp_path / "shared")
    with pytest.raises(UsageError, match=r"labrpc, .* leads out of the lab, to .*; replace the link by a copy"):
        update(tree)
    assert (tmp_path / "shared" / "network.py").read_text() == FIRST["labrpc/network.py"]


SETUPTOOLS = FIRST["pyproject.toml"] + '[build-system]\nbuild-backend = "setuptools.build_meta"\n'


@pytest.fixture
def tree_with_setup_py(tree) -> Path:
    """A student's tree of a release that was built with setuptools."""
    files = FIRST | {"pyproject.toml": SETUPTOOLS, "setup.py": "setup()\n"}
    write(tree, files)
    (tree / MARKER).write_bytes(marker_of(("raft", "kvraft"), release_of(files).files).text())
    return tree


@pytest.mark.slow
def test_setup_py_goes_with_the_pyproject_that_needed_it(tree_with_setup_py):
    update(tree_with_setup_py)
    assert contents(tree_with_setup_py).keys() == {*NEXT, MARKER}


@pytest.mark.slow
def test_setup_py_stays_as_long_as_an_edited_pyproject_needs_it(tree_with_setup_py):
    tree = tree_with_setup_py
    write(tree, {"pyproject.toml": f"{SETUPTOOLS}[tool.mine]\n"})
    for _ in range(2):
        update(tree)
        assert contents(tree)["setup.py"] == "setup()\n"

    write(tree, {"pyproject.toml": contents(tree)["pyproject.toml.new"] + "[tool.mine]\n"})
    update(tree)
    assert contents(tree).keys() == {*NEXT, MARKER, "pyproject.toml.new"}


def test_something_else_in_the_place_of_a_file_is_an_error(tree):
    write(tree, {"labrpc/clock.py/x": ""})
    with pytest.raises(UsageError, match=r"the update needs the path labrpc/clock.py, but .* blocks that path"):
        update(tree)


@pytest.mark.slow
def test_only_students_trees_are_updated(tmp_path, tree):
    with pytest.raises(UsageError, match="there is no folder"):
        update(tmp_path / "nowhere")
    (tmp_path / "empty").mkdir()
    with golden_error():
        update(tmp_path / "empty")
    (tree / "tester" / "instructor").mkdir()
    with pytest.raises(UsageError, match="is a checkout of raftlab's repository"):
        update(tree)


def test_a_newer_lab_replaces_an_older_one_but_not_the_reverse(tree, monkeypatch):
    def update_to(version: str) -> None:
        release = release_of(NEXT | {"pyproject.toml": f'[project]\nversion = "{version}"\n'})
        monkeypatch.setattr("tester.instructor.release.lab_commands.release_for", lambda *_: release)
        update(tree)

    update_to("0.9.0")
    update_to("0.10.0")

    with pytest.raises(UsageError, match=r"has version 0\.10\.0 of the lab, but .* has the older version 0\.9\.0"):
        update_to("0.9.0")
    assert 'version = "0.10.0"' in contents(tree)["pyproject.toml"]


def test_a_lab_cannot_update_itself(monkeypatch, tree):
    monkeypatch.setattr("tester.course.update.update_tree.LAB", tree.resolve())
    with pytest.raises(UsageError, match="cannot update itself: install a newer version of raftlab"):
        update(tree)
