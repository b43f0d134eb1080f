"""A report follows the thing that went wrong, whichever host has noticed it."""

from __future__ import annotations

import contextlib

import msgspec
import pytest

from labrpc import Configuration
from tester.clusters.shard_cluster import described
from tester.report.case import Case
from tester.report.story.events import Kind, Story
from tester.report.story.selection import story_of
from tester.report.subjects.configuration import configurations_in
from tester.report.timeline.diagram_layout import Layout
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.solutions import plant_mutant


@pytest.fixture
def report_of(tmp_path):
    with contextlib.ExitStack() as stack:
        yield lambda name: stack.enter_context(failure_of(plant_mutant(name, tmp_path / name), *CATCHES[name])).report


def hosts_that_ran(report, code):
    return {call.host for call in report.causes.brief_chain if any(code in line.text for line in call.lines)}


def rows_with(story, text):
    return [row for row in story.events if text in row.text]


def test_a_wrong_line_leads_to_the_task_that_wrote_its_file(report_of):
    report = report_of("single-value-not-reduced")

    [rename] = rows_with(report.story, f"to {report.verdict.facts['file']!r}")
    assert rename.call == 1
    assert hosts_that_ran(report, "len(v) == 1") == {rename.host}


def test_a_half_written_file_leads_to_its_writer_and_not_only_to_its_reader(report_of):
    report = report_of("map-files-written-in-place")

    assert hosts_that_ran(report, 'storage.write(f"map-') - set(report.verdict.hosts)


def test_a_job_that_never_ends_shows_the_coordinator(report_of):
    report = report_of("right-to-commit-never-expires")

    assert "coordinator" in {call.host for call in report.causes.brief_chain}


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


@pytest.mark.exhaustive
def test_a_long_wait_shows_the_code_of_the_move_before_it(report_of):
    report = report_of("parallel-installs-share-a-number")

    assert report.recording.end < report.trace.end
    assert hosts_that_ran(report, "max(slot.number")


@pytest.mark.exhaustive
def test_a_clerk_that_waits_for_a_key_is_shown_the_transaction_that_holds_it(report_of):
    report = report_of("locks-wait-for-their-owner")

    holder, waiter = report.causes.clues[0].hosts
    assert waiter == report.verdict.hosts[0] != holder
    assert {row.host for row in rows_with(report.story, "prepare")} == {holder}


def configuration(number, owner):
    return Configuration(number, [1] * 7 + [owner] + [1] * 4, {1: ["1.0"], 2: ["2.0"]})


def test_a_verdict_says_only_what_tells_two_configurations_apart():
    assert described(configuration(4, 2), configuration(5, 1)) == "configuration 4"
    assert described(configuration(4, 2), configuration(4, 1)) == "configuration 4 (shard 7 at group 2)"


def test_two_configurations_in_one_value_are_both_found():
    both = [configuration(4, 2), configuration(5, 1)]

    assert configurations_in(msgspec.json.encode([*map(str, both)]).decode()) == both
    assert configurations_in("[4,[1],{}]") == []


def test_a_request_of_a_server_to_itself_says_so_and_sets_its_answer_apart(report_of):
    layout = Layout(report_of("coordinator-snapshot-misses-decisions").story, 5)

    label = next(layout.label(row) for row in layout.rows() if "decide" in row.text)
    assert label.startswith("1.1 to itself: ")
    assert label.endswith(", COMMITTED (answered COMMITTED)")
