"""`tester update`: corrections get into a tree that somebody works in, and nothing of theirs is lost."""

from __future__ import annotations

import errno
import os
import shutil
import subprocess
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from typer.testing import CliRunner

from labrpc.errors import UsageError
from raftlab.labs import MARKER
from tester.cli import app
from tester.course.update.changes import Release
from tester.course.update.marker import marker_in, read_marker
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
    "tester/cli.py": "",
    "tester/parts.py": 'PARTS = {"2A": "elections", "4A": "the service"}\n',
    "tests/labs/test_2a_election.py": TEST,
    "tests/labs/test_4a_service.py": "def test_service(): ...\n",
}
"""A lab with the source of the harness, as version 0.10.0 made it by default."""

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
    return Release(("raft", "kvraft"), {file: text.encode() for file, text in files.items()}, parts=("2A", "4A"))


def publish(monkeypatch: pytest.MonkeyPatch, release: Release) -> None:
    monkeypatch.setattr("tester.instructor.release.update_command.checked_release", lambda *_: release)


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
    (tmp_path / "lab" / MARKER).write_bytes(release_of(FIRST).marker.text())
    return tmp_path / "lab"


@pytest.fixture(autouse=True)
def newest(monkeypatch) -> Release:
    """The release that trees are updated to."""
    release = release_of(NEXT)
    publish(monkeypatch, release)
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
    assert read_marker(after.pop(MARKER)).digest == newest.marker.digest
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
    assert "is up to date" in update(tree)


@pytest.mark.slow
@pytest.mark.parametrize("file", ["tests/labs/test_2a_election.py", "tests/labs/test_2e_slow.py"])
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


def test_untouched_starter_code_is_replaced_beside_the_students_work(tree, monkeypatch):
    write(tree, {"kvraft/mine.py": "mine", "raft/raft.py": "mine"})
    reworded = FIRST["kvraft/server.py"] + "# a better hint\n"
    publish(monkeypatch, release_of(NEXT | {"kvraft/server.py": reworded}))
    update(tree)
    after = contents(tree)
    assert [after[file] for file in ("kvraft/server.py", "raft/raft.py")] == [reworded, "mine"]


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
    publish(monkeypatch, newer)
    write(tree, {"Makefile": "all:\nmine:\n"})
    told = update(tree)
    after = contents(tree)
    assert (after["Makefile"], after["Makefile.new"]) == ("all:\nmine:\n", "all: test\n")
    assert 'version = "0.2.0"' in after["pyproject.toml"]
    assert "  Makefile (the new version is in Makefile.new)\n" in told
    (tree / "Makefile.new").unlink()
    assert "Makefile.new" not in update(tree), "it is said once"


def test_settings_that_cannot_install_the_harness_are_replaced_and_kept(tree, monkeypatch):
    write(tree, {"pyproject.toml": (edited := FIRST["pyproject.toml"] + "[tool.mine]\n")})
    settings = FIRST["pyproject.toml"].replace("rich", "raftlab @ .harness/raftlab-0.1.0+students.r0-py3-none-any.whl")
    publish(monkeypatch, release_of(NEXT | {"pyproject.toml": settings}))
    update(tree)
    [kept] = (tree / "kept-edits").iterdir()
    assert (contents(tree)["pyproject.toml"], contents(kept)) == (settings, {"pyproject.toml": edited})


def test_deleted_files_come_back(tree):
    deleted = "docs/handouts/2a.md", "labrpc/network.py", "tests/labs/test_4a_service.py"
    for file in deleted:
        (tree / file).unlink()
    update(tree)
    assert contents(tree).keys() >= {*deleted}


def test_a_lab_keeps_a_part_that_the_update_lacks(tree, monkeypatch):
    files = {file: text for file, text in NEXT.items() if "4a" not in file}
    publish(monkeypatch, replace(release_of(files), parts=("2A",)))
    update(tree)
    assert {"tests/labs/test_4a_service.py", "docs/handouts/4a.md"} <= contents(tree).keys()
    assert marker_in(tree).parts == ("2A", "4A")


def test_a_courses_lab_is_not_updated_without_the_course(tree):
    rules = {"course.toml": "runs = 1\n"}
    write(tree, rules | {MARKER: release_of(FIRST | rules).marker.text().decode()})
    before = contents(tree)
    with pytest.raises(UsageError, match="belongs to a course"):
        update(tree)
    assert contents(tree) == before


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
    monkeypatch.setattr("tester.course.update.marker.time", SimpleNamespace(time=lambda: 0))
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
        with pytest.raises(UsageError, match=r"cannot be written: \[Errno 28\].*the command can be run again"):
            update(tree)
    assert contents(tree) == before


def test_a_folder_that_leads_elsewhere_is_not_written_to(tree, tmp_path):
    (tree / "labrpc").rename(tmp_path / "shared")
    (tree / "labrpc").symlink_to(tmp_path / "shared")
    with pytest.raises(UsageError, match=r"labrpc, .* leads out of the lab, to .*; replace the link by a copy"):
        update(tree)
    assert (tmp_path / "shared" / "network.py").read_text() == FIRST["labrpc/network.py"]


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
        publish(monkeypatch, release)
        update(tree)

    update_to("0.9.0")
    update_to("0.10.0")

    with pytest.raises(UsageError, match=r"has version 0\.10\.0, but the update has the older version 0\.9\.0"):
        update_to("0.9.0")
    assert 'version = "0.10.0"' in contents(tree)["pyproject.toml"]
