"""In a real run, a data race is a clue only if the failure depends on the access that lacks the lock."""

from __future__ import annotations

import pytest

from labrpc.base.project import Project
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.judge.data_races import describe
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.second_run import second_run
from tests.harness.tester.report.causes.test_call_details import of_go_shaped, of_mutant

pytestmark = pytest.mark.slow

COUNTER = """
import threading, time
from labrpc import rpc

class Server:
    def __init__(self):
        self.mu, self.calls, self.total = threading.Lock(), 0, 0

    @rpc
    def add(self, amount):
        self.calls += 1
        GUARD:
            total = self.total
            time.sleep(0.1)
            self.total = total + amount
            return self.total

class Client:
    def __init__(self, servers):
        self.server = servers[0]

    def add_twice(self):
        threading.Thread(target=self.server.call, args=("Server.add", 1)).start()
        time.sleep(0.05)
        return self.server.call("Server.add", 1)
"""


def remarked_races(report):
    return [race for race in report.races if any(remark.text == describe(race) for remark in report.remarks)]


class WrongTotal:
    name = "test_wrong_total"

    def attempt(self, run):
        return AssertionError(ClassCluster(run, "counter:Server", 1).client("counter:Client").add_twice())


@pytest.mark.parametrize(
    ("guard", "listed", "clues"), [("if True", "Server.total", ["Server.total"]), ("with self.mu", "Server.calls", [])]
)
def test_a_racing_count_of_calls_is_no_clue_and_does_not_hide_the_racing_store(guard, listed, clues, tmp_path):
    file = tmp_path / "counter.py"
    file.write_text(COUNTER.replace("GUARD", guard))

    with attempt(WrongTotal(), Run(1, Options(project=Project((("counter", str(file)),))))) as made:
        second = second_run(made)
        report = Report.of(Evidence(made.run, made.error, "", recorder=second.recorder), races=second.races)

    assert [race.variable for race in report.races] == [listed]
    assert [race.variable for race in remarked_races(report)] == clues
    for race in remarked_races(report):
        statements = {COUNTER.splitlines()[access.line - 1].strip() for access in (race.first, race.second)}
        assert statements == {"total = self.total", "self.total = total + amount"}


def test_a_read_that_only_chooses_a_pause_is_no_clue(tmp_path):
    racing_read = "time.sleep(pause)", "time.sleep(0.1 if self.state == LEADER else pause)"
    kept_log = " and self.term_of(index) == args.last_included_term:", ":"

    report = of_go_shaped("test_snapshot_install_crash", tmp_path, racing_read, kept_log)

    assert [race.variable for race in report.races] == ["Raft.state"]
    assert remarked_races(report) == []


def test_a_handler_without_the_lock_is_a_clue(tmp_path):
    [race] = remarked_races(of_mutant("vote-without-lock", tmp_path))
    assert (race.first.locks, race.guard) == ((), "Raft.mu")
