"""A slip with an object that the tester provides is reported under the name that the manual uses for the object."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tests.harness.conftest import ROOT
from tests.harness.solutions import NOT_OF_THE_LAB, attempt
from tests.harness.verdicts import golden

PLACES = {
    "worker": ("test_index", "mapreduce/worker.py", "self.storage = storage"),
    "raft": ("test_initial_election", "raft/raft.py", "self.me = me"),
    "rsm": ("test_rsm_basic", "kvraft/rsm.py", "self.state_machine = state_machine"),
    "controller": ("test_one_group", "shardkv/controller.py", "self.directory = Directory(configurations, connect)"),
    "transact": ("test_contention_ends", "txnkv/clerk.py", "longest_pause = 0.02"),
}
"""A graded test, a file, and a statement after which the provided objects are at hand."""

SLIPS = [
    ("worker", "coordinator.call('Coordinator.ask')"),
    ("worker", "coordinator.cal"),
    ("worker", "map('name')"),
    ("worker", "reduce('key', [], 3)"),
    ("worker", "storage.write('name')"),
    ("worker", "storage.delete"),
    ("raft", "peers[0].call('Raft.request_vote')"),
    ("raft", "peers[0].request_vote"),
    ("raft", "persister.save()"),
    ("raft", "persister.read_raft_state(me)"),
    ("raft", "persister.read_state"),
    ("raft", "persister.save_async(b'').wait"),
    ("raft", "apply_ch.put()"),
    ("raft", "apply_ch.append"),
    ("rsm", "state_machine.do_op()"),
    ("rsm", "state_machine.do_op((7, 'request'))"),
    ("rsm", "state_machine.apply"),
    ("controller", "connect()"),
    ("transact", "function()"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("place", "slip"), SLIPS)
def test_a_slip_with_a_provided_object(tmp_path, place, slip):
    test, file, statement = PLACES[place]
    change = Replacement(file, statement, f"{statement}; {slip}")
    solution = ChangedSolution("slip", ROOT, "", [change]).write(tmp_path, without=NOT_OF_THE_LAB)

    verdict = Verdict.of(attempt(test, 1, solution=solution))

    golden(verdict.text.removesuffix(f" at {verdict.place}"))
