"""Of a repository, a commit is read. Nothing that the repository configures is run."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

import pytest

from tester.course.submission import folders_and_archives, git_repositories
from tester.course.submission.read_submission import take_folder
from tester.course.submission.submission import Refusal
from tester.instructor.roster.downloads.read_download import take_all
from tests.harness.tester.course.a_class import GIT
from tests.harness.tester.course.handed_in import GOOD, make_folder, one, reason, submission
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow


@pytest.fixture
def repository(tmp_path) -> Path:
    path = make_folder(tmp_path / "repo", GOOD)
    commit(path, "first")
    return path


def git(path: Path, *arguments: str) -> str:
    return subprocess.run(["git", *arguments], cwd=path, env=GIT, check=True, capture_output=True, text=True).stdout


def commit(path: Path, text: str) -> None:
    git(path, "init", "-q")
    git(path, "add", "-A")
    git(path, "commit", "-q", "-m", text)


def test_of_a_repository_the_commit_counts_unless_the_folder_differs(repository, tmp_path):
    (repository / "raft" / "later.py").write_text("uncommitted")
    golden(reason(repository))
    assert submission(f"{repository}@HEAD").files == GOOD
    assert "raft/later.py" in take_folder(repository).files, "tester check takes the folder"
    commit(repository, "second")
    assert set(submission(repository).files) == {*GOOD, "raft/later.py"}
    assert submission(repository).notes == ()
    assert submission(f"{repository}@HEAD~1").files == GOOD
    git(tmp_path, "clone", "-q", "--bare", "--no-hardlinks", str(repository), "bare.git")
    bare = submission(tmp_path / "bare.git")
    assert (bare.name, bare.files) == ("bare", submission(repository).files)
    (taken,) = take_all([str(repository)])
    assert taken.committed_at == 1790942400.0  # as GIT says


@pytest.mark.parametrize("is_staged", [False, True], ids=["edited", "staged"])
def test_an_uncommitted_edit_is_refused(repository, is_staged):
    (repository / min(GOOD)).write_text("edited = True")
    if is_staged:
        git(repository, "add", "-A")
    assert "differs from the last commit" in reason(repository)


def test_a_clone_whose_line_ends_git_has_converted_is_graded(repository, tmp_path):
    git(tmp_path, "clone", "-q", "-c", "core.autocrlf=true", str(repository), "clone")
    assert take_folder(tmp_path / "clone").files != GOOD
    assert submission(tmp_path / "clone").files == GOOD


def test_a_revision_that_is_not_there_is_refused(repository):
    for rev in ("no-such", "--help", "-x", "HEAD; true", "\n"):
        assert "has no commit" in reason(f"{repository}@{rev}")


def test_what_a_repository_configures_is_not_run(repository, tmp_path):
    mark = tmp_path / "ran"
    script = tmp_path / "run.sh"
    script.write_text(f"#!/bin/sh\ntouch {mark}\ncat\n")
    script.chmod(0o755)
    (repository / ".gitattributes").write_text("*.py filter=evil diff=evil\n")
    commit(repository, "attributes")
    for key in (
        "core.fsmonitor",
        "core.sshCommand",
        "core.pager",
        "filter.evil.smudge",
        "filter.evil.clean",
        "gpg.program",
        "diff.evil.textconv",
        "diff.external",
        "uploadpack.packObjectsHook",
        "core.editor",
        "alias.ls-tree",
    ):
        git(repository, "config", key, str(script))
    git(repository, "config", "log.showSignature", "true")
    mark.unlink(missing_ok=True)
    assert submission(repository).files == GOOD
    assert not mark.exists()


def test_a_repository_that_points_elsewhere_is_refused(repository, tmp_path):
    (tmp_path / "work").mkdir()
    (tmp_path / "work" / ".git").write_text(f"gitdir: {repository}/.git\n")
    assert "points elsewhere" in reason(tmp_path / "work")
    git(tmp_path, "clone", "-q", "--shared", str(repository), "shared")
    golden(reason(tmp_path / "shared"))
    (tmp_path / "linked").mkdir()
    (tmp_path / "linked" / ".git").symlink_to(repository / ".git")
    assert "points elsewhere" in reason(tmp_path / "linked")


@pytest.mark.parametrize("name", ["objects", "refs"])
def test_a_link_in_the_git_folder_is_refused(repository, tmp_path, name):
    folder = repository / ".git" / name
    folder.symlink_to(folder.rename(tmp_path / name))
    assert "is a symbolic link" in reason(repository)


def test_links_in_a_repository_are_refused(repository):
    (repository / "raft" / "x.py").symlink_to("/etc/passwd")
    commit(repository, "link")
    assert "'raft/x.py' is a link" in reason(repository)


def test_a_large_file_in_a_repository_is_refused(repository):
    (repository / "raft" / "x.py").write_bytes(b"#" * (folders_and_archives.MOST_FILE + 1))
    commit(repository, "large")
    golden(reason(repository))


def test_a_damaged_repository_is_refused(repository):
    for path in (repository / ".git" / "objects").rglob("*"):
        if path.is_file():
            path.chmod(0o600)
            path.write_bytes(b"nonsense")
    assert reason(repository)


def test_a_repository_that_makes_git_hang_is_refused(repository, monkeypatch):
    monkeypatch.setattr(git_repositories, "_TIMEOUT_S", 0.1)
    (repository / ".git" / "config").unlink()
    os.mkfifo(repository / ".git" / "config")
    assert "takes too long" in reason(repository)


def test_a_repository_may_lack_what_is_not_taken(repository):
    make_folder(repository, {"video.mp4": b"large", "raft/more.py": b"here"})
    commit(repository, "more")
    for file, is_taken in (("video.mp4", False), ("raft/more.py", True)):
        name = git(repository, "rev-parse", f"HEAD:{file}").strip()
        (repository / ".git" / "objects" / name[:2] / name[2:]).unlink()
        assert isinstance(one(repository), Refusal) == is_taken
    golden(reason(repository))


def test_a_submodule_is_called_so(repository):
    git(repository, "rm", "-q", "-r", "raft", "kvraft")
    git(repository, "update-index", "--add", "--cacheinfo", f"160000,{'a' * 40},raft")
    git(repository, "commit", "-q", "-m", "a repository of its own")
    golden(reason(repository))
