"""Solutions that are made from a design by changes to its text."""

from __future__ import annotations

from pathlib import Path

import pytest

from labrpc.errors import UsageError
from tester.clusters.options import Options
from tester.instructor.samples.planted_changes import CORRECT, ChangedSolution, Replacement
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_tester

FILES = {
    "raft/raft.py": "term = 1\nvote = 2\n",
    "raft/log.py": "first = 1\n",
    "kvraft/clerk.py": "patience = 1\n",
    "tests/correct/actor/raft/raft.py": "inbox = 1\n",
}


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """A reference, and the design `actor`, which has a Raft of its own."""
    for file, text in FILES.items():
        path = tmp_path / "root" / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return tmp_path / "root"


def written(solution: ChangedSolution, folder: Path) -> dict[str, str]:
    """The files of `solution`, by path."""
    solution.write(folder)
    return {str(path.relative_to(folder)): path.read_text() for path in sorted(folder.rglob("*.py"))}


def test_changes_in_several_files_and_several_in_one(root, tmp_path):
    changes = [
        Replacement("raft/raft.py", "term = 1", "term = 7"),
        Replacement("kvraft/clerk.py", "patience = 1", "patience = 9"),
        Replacement("raft/raft.py", "term = 7\nvote = 2", "vote = term = 7"),  # it finds what the first one wrote
    ]
    solution = ChangedSolution("mutant x", root, "", changes)
    assert written(solution, tmp_path / "out") == {
        "kvraft/clerk.py": "patience = 9\n",
        "raft/log.py": "first = 1\n",
        "raft/raft.py": "vote = term = 7\n",
    }
    assert (root / "raft/raft.py").read_text() == FILES["raft/raft.py"]
    assert solution.difference().splitlines() == [
        "--- a/raft/raft.py",
        "+++ b/raft/raft.py",
        "@@ -1,2 +1 @@",
        "-term = 1",
        "-vote = 2",
        "+vote = term = 7",
        "--- a/kvraft/clerk.py",
        "+++ b/kvraft/clerk.py",
        "@@ -1 +1 @@",
        "-patience = 1",
        "+patience = 9",
    ]


def test_a_shared_file_is_copied_and_can_be_changed(root, tmp_path):
    (root / CORRECT / "actor/variant.toml").write_text('[shared]\n"raft/entries.py" = "raft/log.py"')
    design = ChangedSolution("design actor", root, "actor")
    mutant = ChangedSolution("mutant x", root, "actor", [Replacement("raft/entries.py", "1", "0")])

    for solution, text in (design, "first = 1\n"), (mutant, "first = 0\n"):
        assert written(solution, tmp_path / "out") == solution.sources()
        assert solution.sources()["raft/entries.py"] == text


def test_a_design_notices_that_a_shared_file_is_edited_or_missing(root):
    (root / CORRECT / "actor/variant.toml").write_text('[shared]\n"raft/entries.py" = "raft/log.py"')
    design = ChangedSolution("design actor", root, "actor")
    before = design.fingerprint()

    (root / "raft/log.py").write_text("first = 2\n")
    assert design.fingerprint() != before
    (root / "raft/log.py").unlink()
    with pytest.raises(UsageError, match=r"variant\.toml.*log\.py"):
        design.sources()


def test_a_design_takes_from_the_reference_what_it_lacks(root, tmp_path):
    solution = ChangedSolution("mutant x", root, "actor", [Replacement("raft/raft.py", "inbox", "outbox")])
    expected = {"kvraft/clerk.py": "patience = 1\n", "raft/raft.py": "outbox = 1\n"}
    assert written(solution, tmp_path / "out") == expected
    (root / CORRECT / "actor" / "raft" / "more.py").write_text("")
    assert written(solution, tmp_path / "out") == {**expected, "raft/more.py": ""}, "in place of what is there"


@pytest.mark.parametrize(
    ("design", "change", "expected"),
    [
        (
            "",
            Replacement("raft/raft.py", "term = 3", ""),
            "cannot apply mutant x to raft/raft.py: the text to replace occurs 0 times",
        ),
        (
            "",
            Replacement("raft/raft.py", " = ", ""),
            "cannot apply mutant x to raft/raft.py: the text to replace occurs 2 times, expected once",
        ),
        (
            "actor",
            Replacement("raft/raft.py", "term = 1", ""),
            "cannot apply mutant x to raft/raft.py: the text to replace occurs 0",
        ),
        ("actor", Replacement("raft/log.py", "first", ""), "mutant x changes raft/log.py, which does not exist"),
        (
            "",
            Replacement("tests/correct/actor/raft/raft.py", "inbox", ""),
            "mutant x changes tests/correct/actor/raft/raft.py, whic",
        ),
    ],
)
def test_a_change_that_does_not_fit_is_an_error_and_leaves_no_solution(root, tmp_path, design, change, expected):
    fits = Replacement("kvraft/clerk.py", "patience", "hurry")
    solution = ChangedSolution("mutant x", root, design, [fits, change])
    with pytest.raises(UsageError, match=f"^{expected}"):
        solution.write(tmp_path / "out")
    assert not (tmp_path / "out").exists()


def test_a_changed_package_comes_with_those_that_it_stands_on(root, tmp_path):
    for package in ("shardkv", "txnkv", "mapreduce"):
        (root / package).mkdir()
        (root / package / "clerk.py").write_text("patience = 1\n")
    solution = ChangedSolution("mutant x", root, "", [Replacement("txnkv/clerk.py", "1", "2")])
    assert {file.split("/")[0] for file in written(solution, tmp_path / "out")} == {
        "raft",
        "kvraft",
        "shardkv",
        "txnkv",
    }


def test_the_fingerprint_is_that_of_the_code_and_its_changes(root):
    changes = [Replacement("raft/raft.py", "term = 1", "term = 7")]
    made = [ChangedSolution("x", root, design, each) for design in ("", "actor") for each in ((), changes)]
    prints = {solution.fingerprint() for solution in made}
    assert len(prints) == 4
    assert ChangedSolution("another name", root, "", changes).fingerprint() in prints
    (root / "raft/log.py").write_text("first = 0\n")
    assert ChangedSolution("x", root, "", changes).fingerprint() not in prints


@pytest.mark.slow
def test_the_command_plants_a_correct_design_with_its_shared_files(tmp_path):
    assert run_tester("plant", "batching", str(tmp_path))[0] == 0
    for source in ROOT / "raft/messages.py", ROOT / CORRECT / "batching/raft/raft.py":
        assert (tmp_path / "raft" / source.name).read_bytes() == source.read_bytes()


@pytest.mark.slow
def test_only_a_design_with_shared_files_must_be_planted_before_it_runs():
    assert Options(solution=ROOT / CORRECT / "a-thread-a-call").bundle().sources
    with pytest.raises(UsageError, match=r"lacks raft/messages\.py.*tester plant batching FOLDER"):
        Options(solution=ROOT / CORRECT / "batching")
