"""Students test each part before they write the next: what a solution still lacks must not count against it."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from labrpc.errors import InvariantViolation
from tester.engine.graded import graded_tests
from tester.instructor.samples import correct_designs
from tests.harness.conftest import ROOT
from tests.harness.solutions import attempt, changed_reference, plant_mutant

pytestmark = pytest.mark.slow

VARIANTS = {variant.name: variant for variant in correct_designs.load_all(ROOT)}


def replace(file: Path, before: str, after: str) -> None:
    start, end = file.read_text().split(before)
    file.write_text(f"{start}{after}{end}")


def leave_unwritten(package: Path, *methods: str) -> None:
    """Makes the `methods` of the package's classes raise, as they do in the skeleton."""
    heads = re.compile(rf"^    def ({'|'.join(methods)})\(self.*:\n", re.MULTILINE)
    found = set()
    for file in package.glob("*.py"):
        source = file.read_text()
        found.update(heads.findall(source))
        file.write_text(heads.sub(r"\g<0>        raise NotImplementedError\n", source))
    assert found == set(methods)


@pytest.mark.parametrize("placeholder", [0, -1, None])
def test_a_raft_without_a_log_passes_part_2a(tmp_path, placeholder):
    solution = VARIANTS["a-thread-a-call"].plant(ROOT, tmp_path)
    raft = solution / "raft" / "raft.py"
    raft.write_text(Path(__file__).with_name("raft_without_a_log.py").read_text())
    replace(raft, "LAST_ENTRY = 0, 0", f"LAST_ENTRY = {placeholder}, {placeholder}")

    for test in graded_tests("2A"):
        assert attempt(test.name, 1, solution=solution) is None


@pytest.mark.parametrize("name", ["actor-numbered", "actor-own-ack"])
def test_acknowledgements_of_another_kind_pass_part_2b_before_anything_is_saved(tmp_path, name):
    solution = VARIANTS[name].plant(ROOT, tmp_path)
    save = "self.persister.save(state, self.image if self.has_new_image else None)"
    replace(solution / "raft" / "actor.py", save, "pass")

    assert attempt("test_backup", 1, solution=solution) is None


@pytest.mark.parametrize("saves", [True, False], ids=["with disks", "nothing saved"])
def test_a_follower_of_three_may_apply_its_leaders_entry_before_it_replies(tmp_path, saves):
    """It and its leader are a majority."""
    solution = VARIANTS["a-thread-a-call"].plant(ROOT, tmp_path)
    raft = solution / "raft" / "raft.py"
    reply = "            return AppendEntriesReply(self.current_term, True)\n"
    commit = """\
            if len(self.peers) == 3 and args.entries and args.entries[-1].term == args.term:
                self.commit_index = max(self.commit_index, prev + len(args.entries))
                self.apply_cond.notify_all()
        time.sleep(0.001)
        return AppendEntriesReply(args.term, True)
"""
    replace(raft, reply, commit)
    if not saves:
        replace(raft, "    def persist(self) -> None:\n", "    def persist(self) -> None:\n        return\n")

    for test in ("test_basic_agree", "test_rejoin"):
        assert attempt(test, 1, solution=solution) is None


@pytest.mark.parametrize(
    ("mistake", "test", "verdict"),
    [
        ("commit-by-minority", "test_fail_no_agree", "but no majority has acknowledged"),
        ("majority-of-those-that-answer", "test_backup", "but no majority has acknowledged"),
        ("election-commits-the-log", "test_deposed_by_a_loser", "but no majority has acknowledged"),
        ("older-term-committed", "test_deposed_by_a_loser", "an entry of an older term is committed only together"),
    ],
)
def test_a_wrong_commit_is_caught_before_anything_is_saved(tmp_path, mistake, test, verdict):
    solution = plant_mutant(mistake, tmp_path)
    replace(solution / "raft" / "raft.py", "save_async(encode(state), snapshot)", 'save_async(b"")')

    error = attempt(test, 1, solution=solution)

    assert isinstance(error, InvariantViolation)
    assert verdict in str(error)


def test_a_leader_that_waits_for_no_reply_is_caught_before_anything_is_saved(tmp_path):
    raft = changed_reference(tmp_path, "committed_index(self.match_index)", "self.log.last_index") / "raft" / "raft.py"
    replace(raft, "save_async(encode(state), snapshot)", 'save_async(b"")')

    error = attempt("test_fail_no_agree", 1, solution=tmp_path)

    assert isinstance(error, InvariantViolation)
    assert "but no majority has acknowledged" in str(error)


def test_a_raft_without_snapshots_passes_tests_of_part_2c(tmp_path):
    solution = VARIANTS["a-thread-a-call"].plant(ROOT, tmp_path)
    leave_unwritten(solution / "raft", "snapshot", "install_snapshot")

    for test in ("test_persist_more", "test_late_acknowledgements"):
        assert attempt(test, 1, solution=solution) is None


def test_a_store_without_snapshots_passes_a_test_of_part_4a(tmp_path):
    solution = VARIANTS["store"].plant(ROOT, tmp_path)
    leave_unwritten(solution / "kvraft", "snapshot", "restore")

    assert attempt("test_old_leader", 1, solution=solution) is None
