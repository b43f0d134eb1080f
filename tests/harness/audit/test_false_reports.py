"""The audit fails if raftlab is patched to guess a server's state, the fate of a message, or whose entry it sees."""

from __future__ import annotations

import pytest

from labrpc.analysis.recording.host import Recorder
from tester.engine.graded import graded_test
from tester.judge import log_place
from tester.report.clues.clue import Clue
from tester.report.compose import report
from tester.report.drawings.pictures import logs
from tester.report.story.events import Kind, Shape
from tester.report.story.lanes import LaneStates
from tests.harness.audit import statement_checks
from tests.harness.audit.acts import Acts
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.failures import failed_run
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.whole_report import audit_mutant
from tests.harness.solutions import plant_mutant


def draw_acknowledged_entries_as_logs(monkeypatch):
    monkeypatch.setattr(logs, "observed_rows", logs.rows_by_messages)


def take_roles_from_messages(monkeypatch):
    create, observed_shape = LaneStates.__init__, LaneStates._shape

    def create_with_spans(lanes, trace):
        create(lanes, trace)
        lanes.spans = trace.roles

    def shape(lanes, host, at, order):
        roles = [span.role for span in lanes.spans if span.lane == host and span.order <= order]
        return Shape.PLAIN if roles[-2:] == ["L", "F"] else observed_shape(lanes, host, at, order)

    monkeypatch.setattr(LaneStates, "__init__", create_with_spans)
    monkeypatch.setattr(LaneStates, "_shape", shape)


def deny_a_silent_candidacy(monkeypatch):
    def clues(case, protocol, warned):
        trace = case.trace
        candidacies = {(span.lane, span.term) for span in trace.roles if span.role == "C"}
        for span in trace.roles:
            if span.role == "L" and (span.lane, span.term) not in candidacies:
                yield Clue(f"server {span.lane} never ran for term {span.term}", (span.order,), (span.lane,))

    monkeypatch.setattr(report, "clues_of", clues)


def give_a_head_unless_dropped(monkeypatch):
    true_story = report.story_of

    def story_of(case, *args):
        story = true_story(case, *args)
        undropped_orders = {message.order for message in case.trace.messages.values() if message.dropped is None}
        for row in story.events:
            if row.kind in (Kind.SENT, Kind.LOST) and row.order in undropped_orders:
                row.kind = Kind.MESSAGE
                row.text = row.text.rpartition(" (")[0]
        return story

    monkeypatch.setattr(report, "story_of", story_of)


def take_the_empty_control_for_a_restart(monkeypatch):
    listen_to = Recorder.listen_to

    def listen_to_any_copy(recorder, coordinator):
        listen_to(recorder, coordinator)
        recorder.observations.is_durable = lambda host, contents: True

    monkeypatch.setattr(Recorder, "listen_to", listen_to_any_copy)


FAULTS = {
    "own-vote-not-restored": (take_the_empty_control_for_a_restart, Check.RESTARTED_COPY),
    "only-the-length-of-the-log-is-checked": (draw_acknowledged_entries_as_logs, Check.BOXES),
    "handler-replaces-the-tail": (draw_acknowledged_entries_as_logs, Check.BOXES),
    "leader-keeps-leading": (take_roles_from_messages, Check.LANE_SHAPE),
    "old-votes-counted": (deny_a_silent_candidacy, Check.NO_CANDIDACY),
    "actor-counts-old-votes": (give_a_head_unless_dropped, Check.ARROW_FATE),  # its sender is disconnected
    "vote-refused-while-a-leader-is-heard": (give_a_head_unless_dropped, Check.ARROW_FATE),  # its call has timed out
}


@pytest.mark.slow
@pytest.mark.parametrize("mutant", FAULTS)
def test_the_audit_refutes_a_guess(mutant, monkeypatch):
    put_in, check = FAULTS[mutant]

    true_audit = audit_mutant(mutant)
    put_in(monkeypatch)

    assert check in audit_mutant(mutant).failed
    assert true_audit.problems == []


@pytest.mark.slow
@pytest.mark.parametrize("is_guessed", [False, True])
def test_the_audit_refutes_a_get_that_is_given_the_entry_of_another_clerk(is_guessed, monkeypatch, tmp_path):
    if is_guessed:
        monkeypatch.setattr(log_place, "_is_own_entry", lambda index, operation, applied: True)
    solution = plant_mutant("read-index-not-applied", tmp_path / "mutant")

    with failed_run(graded_test("test_old_leader"), 1, solution) as run:
        sentence = Sentence(run.verdict.text, run.verdict.events, list(run.journal))
    statement_checks.examine(sentence, Acts(sentence.journal), audit := Audit())

    assert audit.looks[Check.NAMED_ACT]
    assert audit.failed == ({Check.NAMED_ACT} if is_guessed else set())
