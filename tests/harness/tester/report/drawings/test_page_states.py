"""The chart's data agrees with what buggy servers really held, in a failure's page and in `tester play`."""

from __future__ import annotations

from contextlib import closing
from copy import copy
from types import SimpleNamespace

import pytest

from labrpc.analysis.recording.compared_hosts import ComparedHost, Observations
from tester.clusters.run import Options, Run
from tester.commands.play.saved_test import step
from tester.commands.play.session import Session, new_cluster
from tester.commands.play.view import view_of
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_page import report_page
from tester.report.compose.second_run import second_run
from tests.harness.pages import data_of
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow


@pytest.fixture
def rafts(monkeypatch):
    """The latest `Raft` object of each recorded server, by the server's number. A failure freezes the fields."""
    raft_by_server = {}
    serve = ComparedHost.serve
    finish = Observations.finish

    def keep_and_serve(host, *services):
        [raft_by_server[int(host.name)]] = (service for service in services if type(service).__name__ == "Raft")
        serve(host, *services)

    def freeze_and_finish(observations):
        for server, raft in raft_by_server.items():
            raft_by_server[server] = SimpleNamespace(**vars(raft) | {"log": copy(raft.log)})
        finish(observations)

    monkeypatch.setattr(Observations, "finish", freeze_and_finish)
    monkeypatch.setattr(ComparedHost, "serve", keep_and_serve)
    return raft_by_server


def failure_data(solution, test):
    with attempt(graded_test(test), Run(1, Options(solution=solution))) as failed:
        evidence = Evidence(failed.run, failed.error, test, "", recorder=second_run(failed, records=True).recorder)
        return data_of(report_page(Report.of(evidence)))


def values_of(table, column, server):
    return [value for host, value in zip(table["host"], table[column], strict=True) if host == server]


def assert_shows_go_shaped_rafts(data, rafts):
    for server in range(data["servers"]):
        raft = rafts[server]
        assert values_of(data["roles"], "role", server)[-1] == "FCL"[raft.state]
        assert values_of(data["roles"], "term", server)[-1] == raft.current_term
        assert values_of(data["logs"], "commit", server)[-1] == raft.commit_index
        first, runs = values_of(data["logs"], "log", server)[-1]
        assert first == 1
        assert [term for term, count in runs for _ in range(count)] == [entry.term for entry in raft.log[1:]]


def test_a_log_lacks_the_acknowledged_entries_that_its_server_has_dropped(rafts, tmp_path):
    data = failure_data(plant_mutant("handler-replaces-the-tail", tmp_path), "test_lost_appends")
    assert len(rafts[1].log) <= rafts[1].commit_index
    assert_shows_go_shaped_rafts(data, rafts)


def test_a_leader_that_does_not_step_down_is_never_shown_as_a_follower_again(rafts, tmp_path):
    data = failure_data(plant_mutant("leader-keeps-leading", tmp_path), "test_re_election")
    assert (rafts[2].role.name, rafts[2].current_term) == ("LEADER", 2)
    texts = [data["texts"][number] for number in values_of(data["roles"], "text", 2)]
    assert texts[-2:] == ["leader, term 1", "leader, term 2"]


def test_a_long_play_shows_the_real_states_from_a_bounded_number_of_samples(rafts, tmp_path, monkeypatch):
    monkeypatch.setattr("tester.commands.play.session.SHOWN_EVENTS", 40)
    solution = plant_mutant("handler-replaces-the-tail", tmp_path)
    # Without names for the roles, only the election at the start tells what their numbers mean.
    source = solution / "raft" / "raft.py"
    source.write_text(source.read_text().replace("FOLLOWER", "X").replace("CANDIDATE", "Y").replace("LEADER", "Z"))
    with closing(Session(Run(1, Options(solution=solution)), new_cluster("", 1, 3))) as session:
        session.act(step("elect", 0))
        for number in range(60):
            session.act(step("submit", 0, f"command {number}"))
            session.advance(0.05)
        session.advance(0.5)

        assert_shows_go_shaped_rafts(view_of(session)["run"], rafts)
        for sampler in session.run.code_recorder.observations.samplers:
            assert len(sampler.samples) < 60
            assert len(sampler.anchors) < 60
