"""Reads the files of one revision of an untrusted git repository.

Only low-level git commands are used. They run nothing that the repository configures: no hooks, no filters and no
network access.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import stat
import subprocess
import threading
from collections.abc import Collection, Iterator
from pathlib import Path, PurePosixPath

from labrpc.errors import UsageError
from tester.course.submission.folders_and_archives import MOST_FILE, MOST_MEMBERS, FileType, Member, Refused

_MOST_LISTING = 32 << 20
_MOST_BRANCHES = 20
_TIMEOUT_S = 60.0
_ENVIRONMENT = {
    "PATH": os.environ.get("PATH", os.defpath),
    "LC_ALL": "C",
    "HOME": os.devnull,
    "GIT_CONFIG_NOSYSTEM": "1",
    "GIT_CONFIG_GLOBAL": os.devnull,
    "GIT_TERMINAL_PROMPT": "0",
    "GIT_NO_LAZY_FETCH": "1",
    "GIT_NO_REPLACE_OBJECTS": "1",
    "GIT_OPTIONAL_LOCKS": "0",
    "GIT_ALLOW_PROTOCOL": "none",
}
_SETTINGS = ("safe.directory=*", "protocol.allow=never", "core.fsmonitor=false", f"core.hooksPath={os.devnull}")


def git_folder(path: Path) -> Path | None:
    """Returns the git folder of the repository at `path`, bare or not, or None if `path` is not a repository.

    Raises:
        Refused: its .git points to another place.
    """
    inner = path / ".git"
    if os.path.lexists(inner):
        if inner.is_symlink() or not inner.is_dir():
            raise Refused("its .git is not a folder but points elsewhere; submit a full clone")
        return inner
    # Unlike `Path.is_file`, this does not raise if the folder may not be read.
    is_bare = os.path.isfile(path / "HEAD") and (path / "objects").is_dir() and (path / "refs").is_dir()
    return path if is_bare else None


class GitSource:
    """Reads revision `rev` from the git folder `folder`. With `until`, reads the last commit up to that time.

    Raises:
        Refused: there is no such revision, or its objects are stored in another repository.
        UsageError: git is not installed.
    """

    def __init__(self, folder: Path, rev: str = "HEAD", until: float | None = None) -> None:
        program = shutil.which("git")
        if program is None:
            raise UsageError("a submission is a git repository, but git is not installed")
        settings = [part for setting in _SETTINGS for part in ("-c", setting)]
        self._command = [program, *settings, "--no-pager", "--literal-pathspecs", f"--git-dir={folder.resolve()}"]
        for elsewhere in ("objects/info/alternates", "commondir"):
            if os.path.lexists(folder / elsewhere):
                raise Refused(f"its git data is stored in another repository ({elsewhere}); submit a full clone")
        for part in (folder / "HEAD", folder / "objects", folder / "refs"):
            if part.is_symlink():
                raise Refused(f"{part.name} in the repository's git folder is a symbolic link; submit a full clone")
        commit = self._run("rev-parse", "--verify", "--quiet", "--end-of-options", f"{rev}^{{commit}}", optional=True)
        if not commit.strip():
            branches = ", ".join(self._branches())
            remark = f", but it has these branches: {branches}" if branches and rev == "HEAD" else ""
            raise Refused(f"the repository has no commit {rev[:100]!a}{remark}")
        self.commit = commit.decode("ascii").strip()
        if until is not None:
            self.commit = self._last_commit(f"--min-age={int(until)}")
            if not self.commit:
                raise Refused("the repository has no commit from before the deadline")
        self._objects: dict[str, str] = {}
        """The object ID of each path. A partial clone may lack the object."""
        self._read: list[str] = []

    def _last_commit(self, *conditions: str) -> str:
        """Returns the latest first-parent commit that meets the `git rev-list` conditions, or "" if there is none."""
        return self._run("rev-list", "-1", "--first-parent", self.commit, *conditions).decode("ascii").strip()

    def changed_at(self, files: Collection[str] | None, root: str = "") -> float:
        """Returns when `files` were last changed in a commit, in seconds since 1970 by the student's clock.

        Args:
            files: paths that have been read, relative to the submission's root. None stands for all of them.
            root: the folder in which the search for the submission's root began, with a trailing /.
        """
        below = {path: path.removeprefix(root) for path in self._read if path.startswith(root)}
        paths = [
            path for path, rest in below.items() if files is None or rest in files or rest.partition("/")[2] in files
        ]
        head = self._run("cat-file", "commit", self._last_commit("--", *paths) or self.commit).partition(b"\n\n")[0]
        for line in head.splitlines():
            if line.startswith(b"committer "):
                with contextlib.suppress(ValueError, OverflowError):
                    return float(int(line.rsplit(b" ", 2)[1]))
        raise Refused("its last commit has no date")

    def branches_with_work(self, packages: Collection[str]) -> list[str]:
        """Returns the branches that have changed Python files in `packages` since they left this commit's history."""
        branches = []
        for name, commit in self._branches(f"--no-merged={self.commit}").items():
            fork = self._run("merge-base", self.commit, commit, optional=True).decode("ascii").strip()
            # After a squashed merge, the branch's changes are in this commit although its commits are not.
            paths = self._changed_paths(fork or self.commit, commit) & self._changed_paths(self.commit, commit)
            if any(path.suffix == ".py" and {*path.parts} & {*packages} for path in paths):
                branches.append(name)
        return branches

    def _changed_paths(self, old_commit: str, new_commit: str) -> set[PurePosixPath]:
        listing = self._run("diff-tree", "-r", "-z", "--name-only", old_commit, new_commit)
        return {PurePosixPath(os.fsdecode(path)) for path in listing.split(b"\0")}

    def _branches(self, *conditions: str) -> dict[str, str]:
        """Returns the commit of each of the newest local and remote branches, by name."""
        options = (f"--count={_MOST_BRANCHES}", "--sort=-committerdate", "--format=%(objectname) %(refname:lstrip=2)")
        listing = self._run("for-each-ref", *options, *conditions, "refs/heads", "refs/remotes", optional=True)
        lines = (line.split(" ", 1) for line in listing.decode(errors="replace").split("\n")[:-1])
        return {name: commit for commit, name in lines if not name.endswith("/HEAD")}

    def members(self) -> Iterator[Member]:
        listing = self._run("ls-tree", "-r", "-z", "--full-tree", self.commit)
        lines = listing.split(b"\0")[:-1]
        if len(lines) > MOST_MEMBERS:
            raise Refused(f"the repository has more than {MOST_MEMBERS} files")
        for line in lines:
            facts, _, name = line.partition(b"\t")
            mode, _, identity = facts.split()
            path = os.fsdecode(name)
            kind = _kind(int(mode, 8))
            if kind is FileType.FILE:
                self._objects[path] = identity.decode("ascii")
            yield Member(path, kind)

    def read(self, paths: Collection[str], most: int = MOST_FILE) -> dict[str, bytes]:
        found = {}
        self._read += paths
        for path in paths:
            identity = self._objects[path]
            size = int(self._run("cat-file", "-s", identity))
            is_too_large = size > most
            found[path] = bytes(most + 1) if is_too_large else self._run("cat-file", "blob", identity, most=size)
        return found

    def _run(self, *arguments: str, most: int = _MOST_LISTING, optional: bool = False) -> bytes:
        with subprocess.Popen(
            [*self._command, *arguments],
            env=_ENVIRONMENT,
            cwd="/",
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        ) as process:
            assert process.stdout is not None
            is_late = threading.Event()

            def give_up() -> None:
                is_late.set()
                process.kill()

            timer = threading.Timer(_TIMEOUT_S, give_up)  # reading has no timeout of its own
            timer.start()
            try:
                data = process.stdout.read(most + 1)
                if len(data) > most:
                    raise Refused(f"the repository is too large: `git {arguments[0]}` prints more than {most} bytes")
                code = process.wait()
            finally:
                process.kill()
                timer.cancel()
                timer.join()
        if is_late.is_set():
            raise Refused(f"git takes too long to read the repository (over {_TIMEOUT_S:g} s); submit a fresh clone")
        if code and not optional:
            raise Refused(f"git {arguments[0]} cannot read the repository: it is damaged or incomplete")
        return data


def _kind(mode: int) -> FileType:
    """Returns the file type for a git mode. Folders do not occur, because `git ls-tree -r` does not list them."""
    return {stat.S_IFREG: FileType.FILE, stat.S_IFLNK: FileType.LINK}.get(stat.S_IFMT(mode), FileType.SUBMODULE)
