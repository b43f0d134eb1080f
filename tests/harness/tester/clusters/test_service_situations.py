"""Which aims the scripted situations of parts 3B to 4B miss on correct stores, and which mistakes they expose."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import Verdict
from tester.clusters.clerks import RIGHT_RESULT
from tester.clusters.service_cluster import RSMCluster
from tester.clusters.situations import service_races, submits
from tester.clusters.situations.services import CounterService
from tester.clusters.situations.situation import situation
from tester.instructor.samples.correct_designs import load_all
from tester.judge.graded_rules import DISTINCT_RESULTS, GETS_ITS_RESULT, OWN_RESULT, RIGHT_COUNT
from tester.judge.linearizability import LINEARIZABLE
from tests.harness.conftest import ROOT
from tests.harness.solutions import attempt, changed_reference, plant, plant_mutant
from tests.harness.tester.clusters.situations_in import situations_in
from tests.harness.tester.clusters.test_aims import missed_aims
from tests.harness.tester.clusters.test_situations import play
from tests.harness.verdicts import golden

pytestmark = pytest.mark.slow

OF_THE_STORE = (
    submits.replaced_entry,
    submits.own_entry_returns,
    submits.replayed_entries,
    submits.covered_by_a_snapshot,
    service_races.delayed_request,
)
SITUATIONS = [
    *situations_in(submits, service_races).values(),
    *(script.on_the_store() for script in OF_THE_STORE),
    submits.own_entry_returns.with_restarts(),
    submits.covered_by_a_snapshot.with_restarts(),
    submits.retried_put.with_snapshots().with_restarts(),
]
STORES = {design.name: design for design in load_all(ROOT) if design.name.startswith(("reference", "store"))}


@pytest.mark.parametrize("design", STORES)
def test_the_situations_miss_only_the_listed_aims(tmp_path, design):
    golden(missed_aims(SITUATIONS, plant(STORES[design], tmp_path), part="4B"))


def failure_of(script, solution, seed=1):
    with pytest.raises(AssertionError) as caught:
        play(script, seed, part="4B", solution=solution)
    return Verdict.of(caught.value)


MUTANTS = [
    ("waiter-noted-late-gives-up-after-2-seconds", service_races.delayed_request, GETS_ITS_RESULT),
    ("waiter-noted-after-start", service_races.delayed_request, CALLS_RETURN),
    ("entry-known-by-its-index-and-server", submits.own_entry_returns, OWN_RESULT),
    ("submits-numbered-by-each-server", submits.replaced_entry, OWN_RESULT),
    ("polled-result-found-by-its-index", service_races.reused_result, DISTINCT_RESULTS),
    ("snapshot-answers-all-it-covers", submits.covered_by_a_snapshot, OWN_RESULT),
    ("snapshot-thread-takes-the-lock-first", service_races.delayed_snapshot, RIGHT_COUNT),
    ("each-request-on-its-own-thread", service_races.overtaken_request, DISTINCT_RESULTS),
    ("get-joins-one-under-way", service_races.overtaken_get, LINEARIZABLE),
]


@pytest.mark.parametrize(("mutant", "script", "rule"), MUTANTS, ids=[mutant for mutant, *_ in MUTANTS])
def test_a_mutant_fails_with_every_seed(tmp_path, mutant, script, rule):
    solution = plant_mutant(mutant, tmp_path)
    for seed in range(1, 6):
        assert failure_of(script, solution, seed).breaks(rule)


START_UNDER_THE_LOCK = """        with self.mu:
            if self.killed:
                return None, 0
            index, term"""
CHANGES = {
    "a waiter is noted without any lock": (
        service_races.delayed_request,
        START_UNDER_THE_LOCK,
        "        if True:\n            index, term",
    ),
    "an old call removes the waiter of a new one": (
        service_races.reused_index,
        "if self.waiters.get(index) is waiter:",
        "if index in self.waiters:\n                del self.waiters[index]\n                waiter.done.set()\n"
        "            else:",
    ),
    "a new thread restores the snapshot": (
        service_races.delayed_restore,
        "self._install(message)\n",
        "threading.Thread(target=lambda m=message: (self.raft.get_state(), self._install(m))).start()\n",
    ),
    "the ids begin again after a restart": (
        submits.own_entry_returns.with_restarts(),
        "id = random.getrandbits(62)",
        "self.count = id = getattr(self, 'count', 1000 * self.raft.me) + 1",
    ),
}


@pytest.mark.parametrize("change", CHANGES)
def test_another_mistake_of_the_same_kind_fails(tmp_path, change):
    script, before, after = CHANGES[change]
    solution = changed_reference(tmp_path, before, after, "kvraft/rsm.py")
    assert "Error" not in str(failure_of(script, solution))


def outbox_with(folder, before, after):
    file = plant(STORES["store-with-an-outbox"], folder) / "kvraft/rsm.py"
    assert before in file.read_text()
    file.write_text(file.read_text().replace(before, after))
    return folder


PROPOSES = "answer.put(self._replicate(req))"


def test_a_replaced_request_may_be_executed_when_its_server_leads_again(tmp_path):
    retries = (
        "while (result := self._replicate(req))[0] is not Err.OK: time.sleep(0.01)\n            answer.put(result)"
    )
    solution = outbox_with(tmp_path, PROPOSES, retries)
    assert play(submits.covered_by_a_snapshot, part="3B", solution=solution)[0] == ""


def test_a_replaced_request_that_only_its_own_replica_executes_fails(tmp_path):
    executes = "result = self._replicate(req); answer.put(result)\n            if result[0] is not Err.OK: "
    executes += "time.sleep(0.01); self.state_machine.do_op(req)"
    solution = outbox_with(tmp_path, PROPOSES, executes)
    assert failure_of(submits.covered_by_a_snapshot, solution).breaks(DISTINCT_RESULTS)


def test_a_call_may_give_up_if_only_an_older_request_was_executed(tmp_path):
    @situation("queues a request behind an older one", cluster=RSMCluster)
    def script(stage):
        service = CounterService(stage)
        stage.elect(0, [1, 2])
        service.begin_alone()
        call = service.begin_alone()
        stage.turn(0, [1, 2])
        service.finish_promptly(call)
        assert call.join()[0] == "WRONG_LEADER"

    solution = outbox_with(tmp_path, PROPOSES, f"{PROPOSES}; time.sleep(2)")
    assert play(script, part="3B", solution=solution)[0] == ""


def test_a_clerk_that_reports_a_retried_put_as_refused_fails(tmp_path):
    assert failure_of(submits.retried_put, plant_mutant("never-maybe", tmp_path)).rule == "certain-version"


@pytest.mark.parametrize("script", [service_races.delayed_request, submits.retried_put], ids=["held", "with clerks"])
def test_processes_give_the_same_run_as_threads(script):
    assert play(script, part="4B", servers="processes") == play(script, part="4B")


def test_a_replicated_store_that_answers_version_for_a_missing_key_is_told_so(tmp_path):
    solution = plant_mutant("replicated-store-refuses-a-missing-key-as-version", tmp_path)
    verdict = Verdict.of(attempt("test_basic", 1, solution=solution))
    assert verdict.breaks(RIGHT_RESULT)
    assert "expected NO_KEY because the key does not exist" in str(verdict)
