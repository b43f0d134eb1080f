"""A report follows the thing that went wrong, whichever host has noticed it."""

from __future__ import annotations

import contextlib

import msgspec
import pytest

from labrpc import Configuration, shard_of
from labrpc.wire.journal import Booted
from tester.clusters.shard_cluster import described
from tester.judge.linearizability import LINEARIZABLE
from tester.report.case import Case
from tester.report.drawings.diagram_layout import Layout
from tester.report.story.events import Kind, Story
from tester.report.story.selection import story_of
from tester.report.subjects.configuration import configurations_in
from tests.harness.audit.checks import Check
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.audit.whole_report import audit_mutant
from tests.harness.solutions import plant_mutant
from tests.harness.tester.report.story.made_up_runs import MadeUpRun


@pytest.fixture
def report_of(tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda name: stack.enter_context(failure_of(plant_mutant(name, tmp_path / name), *CATCHES[name])).report


def hosts_that_ran(report, code):
    return {call.host for call in report.causes.brief_chain if any(code in line.text for line in call.lines)}


def rows_with(story, text):
    return [row for row in story.events if text in row.text]


@pytest.mark.slow
def test_a_wrong_line_leads_to_the_task_that_wrote_its_file(report_of):
    report = report_of("single-value-not-reduced")

    [rename] = rows_with(report.story, f"to {report.verdict.facts['file']!r}")
    assert rename.call == 1
    assert hosts_that_ran(report, "len(v) == 1") == {rename.host}


@pytest.mark.slow
def test_a_half_written_file_leads_to_its_writer_and_not_only_to_its_reader(report_of):
    report = report_of("map-files-written-in-place")

    assert hosts_that_ran(report, 'storage.write(f"map-') - set(report.verdict.hosts)


@pytest.mark.slow
def test_a_job_that_never_ends_shows_the_coordinator(report_of):
    report = report_of("right-to-commit-never-expires")

    assert "coordinator" in {call.host for call in report.causes.brief_chain}


@pytest.mark.slow
def test_a_job_that_never_ends_shows_the_task_of_the_worker_that_crashed(report_of):
    report = report_of("search-starts-at-finished-count")

    [assignment] = rows_with(report.story, "MAP, number=0")
    [crash] = rows_with(report.story, "crashes")
    assert crash.host in assignment.hosts
    assert report.causes.brief_chain[0].host == "coordinator"


@pytest.mark.slow
def test_missing_keys_lead_to_the_reduce_task_that_skipped_an_input(report_of):
    first_call = report_of("reduce-before-maps-end").causes.brief_chain[0]

    assert "continue" in [line.text.strip() for line in first_call.lines]


@pytest.mark.slow
def test_a_missed_result_shows_the_reader_at_the_index_of_that_call(report_of):
    report = report_of("waiter-noted-late-gives-up-after-2-seconds")

    [own_delivery] = rows_with(report.story, "Raft delivers 5")
    [reader] = [row for row in report.story.events if row.call == 1]
    assert reader.order == own_delivery.order


@pytest.mark.slow
def test_a_lost_update_leads_to_the_check_of_the_later_commit(report_of):
    report = report_of("stale-only-if-all-keys-are")

    earlier_result, _ = (row for row in report.story.events if row.is_failure)
    numbered_rows = [row for row in report.story.events if row.call]
    assert all(row.at > earlier_result.at for row in numbered_rows)
    assert "prepare" in next(row.text for row in numbered_rows if row.call == 1)


@pytest.mark.slow
def test_a_stale_read_leads_to_the_move_of_its_own_shard(report_of):
    report = report_of("locks-do-not-move")

    [move] = [row for row in report.story.events if row.call == 1]
    assert move.text.startswith(f"shard {shard_of(report.causes.subject.case.calls[0].args[0])} ")


@pytest.mark.slow
def test_the_row_of_a_move_has_the_answer_of_the_leader(report_of):
    report = report_of("recovery-stops-at-a-moved-shard")

    assert rows_with(report.story, "freeze gets WRONG_GROUP")
    assert not rows_with(report.story, "WRONG_LEADER")


@pytest.mark.slow
def test_an_unfinished_move_has_one_row_that_names_the_missing_steps(report_of):
    report = report_of("empty-shard-not-moved")

    [move] = rows_with(report.story, "frozen, not installed, not deleted")
    assert hosts_that_ran(report, "if not frozen.state") == {move.host}
    assert not rows_with(report.story, "WRONG_LEADER")


@pytest.mark.slow
def test_an_overwritten_configuration_leads_to_the_controller_that_stored_it(report_of):
    report = report_of("one-key-published-at-any-version")

    [failure] = [row for row in report.story.events if row.is_failure]
    [writer] = report.causes.clues[0].hosts
    assert writer != failure.host
    assert hosts_that_ran(report, "self.directory.current().version") == {writer}
    assert not rows_with(report.story, "1 1 1")


@pytest.mark.slow
def test_a_lost_write_leads_to_the_clerk_that_resolved_the_lock(report_of):
    report = report_of("decided-at-the-locked-key")

    resolver = report.causes.brief_chain[0].host
    assert any('"KV.decide"' in line.text for line in report.causes.brief_chain[0].lines)
    assert [row for row in report.story.events if row.kind == Kind.CHANGE and row.call]
    # Neither the story nor its lanes need a recording, and they survive being saved.
    story = msgspec.json.decode(msgspec.json.encode(story_of(Case(report.trace, report.verdict))), type=Story)
    assert resolver in [row.host for row in rows_with(story, "finish")]
    assert [column.title for column in Layout(story, 7).columns if column.is_a_group] == ["group 1", "group 2"]


@pytest.mark.weekly
def test_a_long_wait_shows_the_code_of_the_move_before_it(report_of):
    report = report_of("parallel-installs-share-a-number")

    assert report.recording.end < report.trace.end
    assert hosts_that_ran(report, "max(slot.number")


@pytest.mark.weekly
def test_a_clerk_that_waits_for_a_key_is_shown_the_transaction_that_holds_it(report_of):
    report = report_of("locks-wait-for-their-owner")

    holder, waiter = report.causes.clues[0].hosts
    assert waiter == report.verdict.hosts[0] != holder
    assert {row.host for row in rows_with(report.story, "prepare")} == {holder}


@pytest.mark.parametrize(
    ("steps", "is_told"),
    [(["put", "move"], True), (["move", "put"], False), (["move"], False)],
    ids=["written before the move", "written after the move", "never written"],
)
def test_a_wrong_read_shows_a_move_only_if_that_has_carried_the_key(steps, is_told):
    run = MadeUpRun()
    for host in ("k0", "2.0"):
        run.add(Booted, host, 1, 0, 0)
    for step in steps:
        if step == "put":
            run.rpc("c1", "2.0", "KV.put", {"key": "k", "value": "v", "version": 0}, err="OK")
        else:
            run.call("k0", "change_to", str(configuration(2, 2)))
            run.rpc("k0", "2.0", "KV.install", {"shard": shard_of("k"), "number": 2, "state": {}}, err="OK")
    run.call("c0", "get", "k")
    call = run.events[-1].control
    run.rpc("c0", "2.0", "KV.get", {"key": "k"}, err="OK", value="wrong", version=1)
    run.returns("c0", call, ("wrong", 1, "OK"))

    story = run.story(LINEARIZABLE.broken("a wrong read", "c0", events=[run.last]))

    assert bool(rows_with(story, "install")) is is_told


def configuration(number, owner):
    return Configuration(number, [1] * 7 + [owner] + [1] * 4, {1: ["1.0"], 2: ["2.0"]})


def test_a_verdict_says_only_what_tells_two_configurations_apart():
    assert described(configuration(4, 2), configuration(5, 1)) == "configuration 4"
    assert described(configuration(4, 2), configuration(4, 1)) == "configuration 4 (shard 7 at group 2)"


def test_two_configurations_in_one_value_are_both_found():
    both = [configuration(4, 2), configuration(5, 1)]

    assert configurations_in(msgspec.json.encode([*map(str, both)]).decode()) == both
    assert configurations_in("[4,[1],{}]") == []


@pytest.mark.slow
def test_a_request_of_a_server_to_itself_says_so_and_sets_its_answer_apart(report_of):
    layout = Layout(report_of("coordinator-snapshot-misses-decisions").story, 5)

    label = next(layout.label(row) for row in layout.rows() if "decide" in row.text)
    assert label.startswith("1.1 to itself: ")
    assert label.endswith(", COMMITTED (answered COMMITTED)")


@pytest.mark.slow
def test_the_row_of_a_move_names_the_group_that_has_received_its_request():
    audit = audit_mutant("shard-installed-at-every-joining-group")

    assert audit.looks[Check.MOVE_ROW]
    assert audit.problems == []
