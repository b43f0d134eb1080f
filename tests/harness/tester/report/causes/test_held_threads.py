"""A report says which thread the test has held, at which line, and what that thread did afterwards."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tester.clusters.run import Options, Run
from tester.clusters.situations import commits, service_races
from tester.engine.attempt import attempt
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tests.harness.audit.held_threads import is_about_a_thread
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.tester.report.causes.test_writers import rows

pytestmark = pytest.mark.slow


def report_of_situation(situation, solution, *, records=True):
    def play(run):
        with pytest.raises(AssertionError) as caught:
            situation.play(run)
        return caught.value

    with attempt(SimpleNamespace(name="test_hold", attempt=play), Run(1, Options(solution=solution))) as made:
        recorder = second_run(made, records=records).recorder
        return Report.of(Evidence(made.run, made.error, "test_hold", recorder=recorder))


@pytest.mark.parametrize("removal", ["del self.waiters[index]", "self.waiters.pop(index)", "self.waiters.clear()"])
def test_a_failed_look_up_leads_to_the_removal_by_the_held_thread(tmp_path, removal):
    mistake = f"waiter.done.set()\n            if index in self.waiters:\n                {removal}\n            else:"
    solution = changed_reference(tmp_path, "if self.waiters.get(index) is waiter:", mistake, "kvraft/rsm.py")

    report = report_of_situation(service_races.reused_index, solution)

    hold, release = filter(is_about_a_thread, report.story.events)
    remover = report.causes.brief_chain[0]
    assert "submit" in hold.text
    assert removal in rows(remover)
    assert remover.released_at == release.at


def test_a_snapshot_from_another_thread_shows_that_thread_on_its_server(tmp_path):
    solution = plant_mutant("snapshot-thread-takes-the-lock-first", tmp_path)

    report = report_of_situation(service_races.delayed_snapshot, solution)

    _, release = filter(is_about_a_thread, report.story.events)
    call = report.causes.brief_chain[release.call - 1]
    assert (call.host, call.name) == ("0", "_compact")


def test_the_line_and_the_end_of_a_hold_that_times_out_need_no_recording(tmp_path):
    solution = plant_mutant("snapshot-thread-takes-the-lock-first", tmp_path)

    report = report_of_situation(service_races.delayed_snapshot, solution, records=False)

    hold, release = filter(is_about_a_thread, report.story.events)
    file, line = hold.text.split()[-1].split(":")
    assert (solution / file).read_text().splitlines()[int(line) - 1].strip() == "with self.mu:"
    assert release.at - hold.at == pytest.approx(1e9, abs=1e6)


def test_a_call_that_outlasts_its_timeout_has_a_row_for_its_held_thread(tmp_path):
    solution = plant_mutant("old-acknowledgement-within-the-timeout", tmp_path)

    report = report_of_situation(commits.earlier_leadership, solution)

    [row] = [row for row in report.story.events if row.text.startswith("[held call]")]
    file, line = row.text.split()[-1].split(":")
    assert '.call("Raft.append_entries"' in (solution / file).read_text().splitlines()[int(line) - 1]
