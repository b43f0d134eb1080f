"""The comparisons for mistakes of omission. Passing runs of correct designs are the oracle for their silence."""

from __future__ import annotations

import dataclasses
import re
import sys

import pytest

from labrpc.analysis.recording.recording import Origin
from labrpc.analysis.recording.thread_waits import Wait
from labrpc.base.code_rules import HANDLERS_RETURN
from labrpc.machine.green_thread import STALLED
from labrpc.wire.journal import Booted, Faulted
from tester.base.text import contrasted
from tester.clusters.run import Options, Plan, Run, Stretch
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.instructor.samples import correct_designs
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import VOTE_SAVED
from tester.report.case import Case
from tester.report.causes.comparisons.compare import compare
from tester.report.causes.comparisons.differences import difference
from tester.report.causes.comparisons.source_facts import SourceFacts
from tester.report.causes.comparisons.stuck_work import stuck_work
from tester.report.causes.find_causes import find_causes
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tester.trace.journal_reader import read
from tester.trace.source_lines import SourceLines
from tests.harness.audit.failures import CATCHES
from tests.harness.conftest import ROOT
from tests.harness.journals import MS
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.verdicts import golden

DO_OP = "    def do_op(self, req: object) -> GetReply | PutReply:\n"


def report_of(solution, test, *, records=True):
    with attempt(graded_test(test), Run(1, Options(solution=solution))) as made:
        assert made.error is not None
        recorder = second_run(made).recorder if records else None
        return Report.of(Evidence(made.run, made.error, test, recorder=recorder), checks_history=False)


def statements(report):
    [finding] = report.causes.findings
    return [SourceLines(report.recording.sources)[each.stack[0]] for each in finding.origins]


def compared(solution, test):
    """The findings about the state in a run that passes, and what was compared."""
    plan = Plan(records_code=Stretch(0, 0, sys.maxsize))
    with attempt(graded_test(test), Run(1, Options(solution=solution), plan=plan)) as made:
        assert made.error is None
        trace, recorder = Evidence(made.run, None, test).trace, made.run.code_recorder
        return compare(Case(trace, VOTE_SAVED.broken("", *trace.servers)), recorder), recorder.observations


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test", "named", "functions"),
    [
        ("vote-not-restored", "test_persist_basic", "Raft.voted_for", ["Raft._restore", "Raft._save_locked"]),
        ("applier-not-woken", "test_basic_agree", "index 1", ["Raft._next_to_apply"]),
        ("kill-wakes-nobody", "test_rsm_restart_submit", "thread applier", ["Raft._next_to_apply"]),
        ("snapshot-misses-versions", "test_snapshot_rpc", "Store._entries[", ["Store.snapshot", "Store.restore"]),
    ],
)
def test_a_finding_leads_to_the_functions_that_omit_something(mutant, test, named, functions, tmp_path):
    report = report_of(plant_mutant(mutant, tmp_path), test)
    assert [each.function for each in statements(report)] == functions
    assert named in report.causes.findings[0].text


@pytest.mark.slow
def test_a_wrongly_restored_field_leads_to_its_line_and_leaves_no_clue(tmp_path):
    changed_reference(tmp_path, "state.last_included_term, state.log", "state.last_included_index, state.log")
    report = report_of(tmp_path, "test_snapshot_all_crash")
    assert "Log.last_included_term" in report.causes.findings[0].text
    lines = SourceLines(report.recording.sources)
    assert "Raft._restore" in [lines[site].function for site in report.causes.findings[0].origins[0].stack]
    assert not report.causes.clues


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test"),
    [
        ("snapshot-not-read-back", "test_snapshot_init"),
        ("snapshot-misses-versions", "test_snapshot_rpc"),
        ("", "test_one_partition"),
    ],
    ids=["restart", "snapshot", "replicas"],
)
def test_wrong_state_is_shown_only_on_the_verdicts_servers_and_before_the_failure(mutant, test, tmp_path):
    drawn = f"{DO_OP}        import random\n        self.mark = random.getrandbits(60)\n        assert self.mark >= 0\n"
    solution = (
        plant_mutant(mutant, tmp_path) if mutant else changed_reference(tmp_path, DO_OP, drawn, "kvraft/store.py")
    )
    plan = Plan(records_code=Stretch(0, 0, sys.maxsize))
    with attempt(graded_test(test), Run(1, Options(solution=solution), plan=plan)) as made:
        trace, recorder = Evidence(made.run, made.error, test).trace, made.run.code_recorder
        trace.servers.append("idle")

        def servers_shown(*hosts, **facts):
            findings = compare(Case(trace, LINEARIZABLE.broken("", *hosts, **facts)), recorder)
            return {origin.host for finding in findings for origin in finding.origins}

        assert servers_shown()
        assert servers_shown("c0") == servers_shown()
        assert servers_shown(*servers_shown())
        assert not servers_shown("idle")
        assert not servers_shown("c0", returned_ns=1)


@pytest.mark.slow
def test_a_field_that_a_crash_would_lose_names_the_lines_that_save_and_load(tmp_path):
    [finding] = report_of(plant_mutant("vote-not-restored", tmp_path), "test_persist_basic").causes.findings
    load, save = (origin.stack[0] for origin in finding.origins)
    assert finding.text.endswith(f"(save at {save} in _save_locked, load at {load} in _restore)")


@pytest.mark.slow
def test_a_field_that_holds_the_snapshot_is_loaded_where_the_snapshot_is_read(tmp_path):
    solution = plant_mutant("snapshot-not-saved", tmp_path)
    read = "        saved = self.persister.read_raft_state()\n"
    file = solution / "raft/raft.py"
    file.write_text(
        file.read_text().replace(read, f"        self.snapshot_data = self.persister.read_snapshot()\n{read}")
    )

    report = report_of(solution, CATCHES["snapshot-not-saved"][0])

    [finding] = report.causes.findings
    load = finding.origins[0].stack[0]
    assert f"load at {load} " in finding.text
    assert "read_snapshot()" in file.read_text().splitlines()[int(load.rpartition(":")[2]) - 1]


@pytest.mark.slow
def test_the_tester_s_own_read_of_the_snapshot_is_no_load(tmp_path):
    report = report_of(plant_mutant("snapshot-not-saved", tmp_path), CATCHES["snapshot-not-saved"][0])

    [finding] = report.causes.findings
    assert finding.text.endswith(" in _restore)")


@pytest.mark.slow
@pytest.mark.parametrize("records", [True, False])
def test_a_stuck_reader_is_shown_where_it_waits(tmp_path, records):
    line, wait = "        self.last_applied = index\n", "self.raft.get_state()[1] or threading.Event().wait()"
    changed_reference(tmp_path, line, f"{line}        {wait}\n", "kvraft/rsm.py")
    report = report_of(tmp_path, "test_rsm_basic", records=records)
    assert wait in report.detail
    assert [each.is_cause for each in report.causes.findings] == [records]
    assert not records or [each.text for each in statements(report)] == [wait]


@pytest.mark.slow
@pytest.mark.parametrize(("use", "findings"), [("assert self.mark >= 0", 1), ("print(self.mark)", 0)])
def test_replicas_differ_only_in_a_field_that_is_used(tmp_path, use, findings):
    drawn = f"{DO_OP}        import random\n        self.mark = random.getrandbits(60)\n        {use}\n"
    found, _ = compared(changed_reference(tmp_path, DO_OP, drawn, "kvraft/store.py"), "test_one_partition")
    assert ["index 1: Store.mark" in each.text for each in found] == [True] * findings


@pytest.mark.slow
def test_two_states_of_one_server_are_not_called_replicas(tmp_path):
    drawn = f"{DO_OP}        import random\n        self.mark = random.getrandbits(8)\n        assert self.mark >= 0\n"
    options = Options(solution=changed_reference(tmp_path, DO_OP, drawn, "kvraft/store.py"))
    run = Run(1, options, plan=Plan(records_code=Stretch(0, 0, sys.maxsize)))
    with attempt(graded_test("test_persist_one_client"), run):
        for states in run.code_recorder.observations.machines.replicas.values():
            states[:] = [state for state in states if state.origin.host == states[0].origin.host]
        trace = read(run.clusters[0].journal)
        [finding] = compare(Case(trace, VOTE_SAVED.broken("", *trace.servers)), run.code_recorder)
    golden(finding.text)


@pytest.mark.weekly
@pytest.mark.parametrize("design", ["store-with-batches", "store-with-a-table-of-clients"])
def test_correct_designs_show_no_difference(design, tmp_path):
    solution = next(each for each in correct_designs.load_all(ROOT) if each.name == design).plant(ROOT, tmp_path)
    found, seen = compared(solution, "test_snapshot_recover")
    assert found == []
    assert all((seen.rafts.restarts, seen.machines.restores, seen.machines.replicas))


def test_two_long_values_are_shown_where_they_differ():
    for before in range(90):
        for after in (0, 3, 20, 90):
            one, other = contrasted(*("x" * before + middle + "y" * after for middle in "AB"))
            assert ("A" in one, "B" in other) == (True, True)
            assert max(len(one), len(other)) <= 40


@pytest.mark.slow
def test_a_clerk_that_is_refused_all_the_time_is_not_said_to_lack_replies(tmp_path):
    report = report_of(plant_mutant("clerk-keeps-its-configuration", tmp_path), "test_group_joins")
    texts = [report.verdict.text, *(found.text for found in (*report.causes.findings, *report.causes.clues))]
    golden(re.sub(r"\b\d{2,}\b", "N", "\n".join(texts)))


@pytest.mark.slow
def test_an_entry_that_is_changed_in_place_is_no_loss_in_a_restart(tmp_path):
    in_place = Replacement(
        "raft/raft.py",
        "            self.log = [LogEntry(self.term_at(index), None), *self.log[index - self.base + 1 :]]\n",
        "            self.log[0].term, self.log[0].mark = self.term_at(index), index\n"
        "            del self.log[1 : index - self.base + 1]\n",
    )
    marked = Replacement(
        "raft/messages.py", "    term: int\n    command: Any\n", "    term: int\n    command: Any\n    mark: int = 0\n"
    )
    solution = ChangedSolution("in place", ROOT, "a-thread-a-call", (in_place, marked)).write(tmp_path)
    findings, observations = compared(solution, "test_snapshot_all_crash")
    assert (findings, bool(observations.rafts.restarts)) == ([], True)


def test_a_difference_in_the_verdicts_key_is_preferred():
    one, other = ({7: {"a": 1}, 11: {"b": 1, "k": 1}}, {7: {"a": 2}, 11: {"b": 2, "k": 2}})
    assert [difference("data", one, other, key).path for key in ("k", "absent", None)] == [
        "data[11]['k']",
        "data[7]['a']",
        "data[7]['a']",
    ]


@pytest.mark.slow
def test_a_loss_long_before_the_failure_does_not_replace_the_code(tmp_path):
    solution = plant_mutant("installed-snapshot-not-saved", tmp_path)
    with attempt(graded_test("test_snapshot_init"), Run(1, Options(solution=solution))) as made:
        recorder = second_run(made).recorder
        evidence = Evidence(made.run, made.error, "", recorder=recorder)
        late = dataclasses.replace(evidence.trace, end=evidence.trace.end + 14 * 10**9)
        soon, later = (find_causes(Case(trace, evidence.verdict), (), recorder) for trace in (evidence.trace, late))
    assert soon.findings[0].text == later.findings[0].text
    assert (soon.chain[0].name, later.chain[0].event) == ("__init__", evidence.verdict.blamed_event)


@pytest.mark.parametrize(("state", "is_named"), [(STALLED, False), ("waits for an Event", True)])
def test_a_short_stall_by_the_test_is_not_given_as_the_reason_for_stuck_work(state, is_named):
    waits = {"0": [Wait(Origin(990 * MS, "0", "ticker", ("raft/raft.py:1",), 0, 0), state)]}
    trace = read([Booted(0, "0", 1, 0, 0)], end=1000 * MS)
    finding = stuck_work(Case(trace, HANDLERS_RETURN.broken("", "0")), waits, SourceFacts({}))
    assert (state in finding.text) == is_named


def test_a_thread_of_a_paused_host_is_not_said_to_wait_of_its_own_accord():
    waits = {"0": [Wait(Origin(100 * MS, "0", "ticker", ("raft/raft.py:1",), 0, 0), "sleeps")]}
    trace = read([Booted(0, "0", 1, 0, 0), Faulted(200 * MS, "pause", "0")], end=1000 * MS)
    finding = stuck_work(Case(trace, HANDLERS_RETURN.broken("", "0")), waits, SourceFacts({}))
    assert ("the test has paused server 0" in finding.text, "sleeps" in finding.text) == (True, False)


@pytest.mark.parametrize(("since_ms", "is_stuck"), [(999, False), (100, True)])
def test_a_thread_that_has_just_come_to_a_lock_is_not_said_to_wait_for_it(since_ms, is_stuck):
    handler, holder = (Origin(since_ms * MS, "0", name, ("rsm.py:1",), 0, 0) for name in ("KV.get", "replicator"))
    waits = {"0": [Wait(handler, "waits for Raft.mu, held by replicator", holder)]}
    trace = read([Booted(0, "0", 1, 0, 0)], end=1000 * MS)
    finding = stuck_work(Case(trace, HANDLERS_RETURN.broken("", "0")), waits, SourceFacts({}))
    assert (holder in finding.origins, "held by" in finding.text) == (is_stuck, is_stuck)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "test", "names_last_applied"),
    [
        ("restart-repeats-what-the-snapshot-covers", "test_snapshot_storm", True),
        ("late-snapshot-replaces-the-bytes", "test_snapshot_install", False),
    ],
    ids=["complete save", "wrong save"],
)
def test_a_probe_names_last_applied_only_if_it_lies_before_the_restored_log(mutant, test, names_last_applied, tmp_path):
    report = report_of(plant_mutant(mutant, tmp_path), test)

    assert report.verdict.breaks(RECOVERABLE)
    findings = [remark.text for remark in report.remarks if remark.title == "found"]
    assert any("last_applied" in finding for finding in findings) == names_last_applied
    golden("\n".join([report.verdict.text, *findings]))
