"""A course whose only part, 7A, is graded in a moment, and work that fails one of its tests."""

from __future__ import annotations

from pathlib import Path

from tests.harness.conftest import ROOT
from tests.harness.tester.course.handed_in import make_folder

FAULTY_NAME = "tally_so_far"
"""Occurs only in the faulty line, so a report with this name shows the code."""

_COURSE = """
parts = ["7A"]
runs = 1
part.7A.title = "elections"
part.7A.packages = ["raft"]
"""
_VOTES = """
@part("7A", points=10)
def test_votes(raft_cluster):
    cluster = raft_cluster(3)
    for _ in range(3):
        deposed_leader = cluster.one_leader()
        cluster.disconnect(deposed_leader)
        cluster.one_leader()
        cluster.sleep(2)
        cluster.connect(deposed_leader)
"""
_SOMETIMES = """
@part("7A", points=4)
def test_votes_again(raft_cluster, lab_run):
    if lab_run.seed % 2:
        test_votes(raft_cluster)
"""
_ALONE = """
@part("7A", points=5)
def test_one_server(raft_cluster):
    raft_cluster(1).one_leader()
"""


def write_course(folder: Path, *, more: str = "", extra_test: bool = False) -> None:
    """`more` is appended to course.toml. With `extra_test`, a second test fails in the same way, but not always."""
    (folder / "tests/labs").mkdir(parents=True, exist_ok=True)
    rules = 'test.test_votes_again = {runs = 6, policy = "fraction"}\n' if extra_test else ""
    (folder / "course.toml").write_text(f"{_COURSE}{rules}{more}\n")
    (folder / "secret").write_text("correct horse battery staple")
    (folder / "secret").chmod(0o600)
    again = _SOMETIMES if extra_test else ""
    (folder / "tests/labs/test_7a_votes.py").write_text(f"from tester.testing import part\n{_VOTES}{_ALONE}{again}")


def faulty_work(folder: str | Path, ending: str = "") -> Path:
    """Writes a Raft that leads without a majority, with `ending` at the end of its module."""
    source = (ROOT / "tests/correct/thread-a-peer/raft").glob("*.py")
    make_folder(Path(folder), {f"raft/{file.name}": file.read_bytes() for file in source})
    raft = Path(folder, "raft/raft.py")
    before, line, after = raft.read_text(encoding="utf-8").partition("len(self.votes) > len(self.peers) // 2")
    assert line
    raft.write_text(f"{before}({FAULTY_NAME} := len(self.votes)) > 0{after}{ending}", encoding="utf-8")
    return Path(folder)
