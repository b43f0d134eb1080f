"""A report shows the calls that its clue, its finding and its action lead to, and only their essential rows."""

from __future__ import annotations

import contextlib

import pytest

from tester.clusters.own_cluster import ClassCluster
from tester.judge.elections import ONE_VOTE
from tests.harness.audit.failures import CATCHES, failure_of
from tests.harness.solutions import changed_reference, plant_mutant
from tests.harness.tester.report.causes.test_first_call import report_of


@pytest.fixture
def report(tmp_path):
    """A function that returns the report of a mutant, or of the reference with one change."""
    with contextlib.ExitStack() as stack:

        def make(mutant="", change=(), run=()):
            solution = plant_mutant(mutant, tmp_path / "code") if mutant else changed_reference(tmp_path, *change)
            return stack.enter_context(failure_of(solution, *run or CATCHES[mutant])).report

        yield make


def rows(link):
    return [line.text.strip() for line in link.lines]


@pytest.mark.slow
def test_the_line_that_cleared_a_vote_is_the_clue_and_the_second_call(report):
    line = "        self._become_follower_locked(term)\n        self._reset_election_timer_locked()\n"
    found = report(change=(line, f"{line}        self.voted_for = None\n"), run=("test_many_elections", 2))
    clue, second = found.causes.clues[0], found.causes.brief_chain[1]
    assert (found.verdict.rule, clue.hosts) == (ONE_VOTE.name, found.verdict.hosts[:1])
    assert clue.place in [line.site for line in second.lines]
    assert [event.text for event in found.story.events if event.is_marked] == ["voted_for = None"]


@pytest.mark.slow
def test_the_commit_that_allowed_an_apply_is_the_first_call(report):
    first = report("older-term-committed", run=("test_deposed_by_a_loser", 1)).causes.brief_chain[0]
    assert first.function == "Raft._send_append_entries(peer=0)"
    assert {"if index > self.commit_index:", "self.commit_index = index"} <= set(rows(first))


@pytest.mark.slow
def test_an_unsaved_own_vote_leads_to_the_election_and_not_to_the_first_start(report):
    found = report(change=("        self.voted_for = self.me\n", ""), run=("test_persist_more", 1))
    assert "self.current_term += 1" in rows(found.causes.brief_chain[0])
    assert all(link.at for link in found.causes.chain)


@pytest.mark.weekly
def test_a_refusal_that_a_finding_names_leads_to_the_leaders_handling_of_it(report):
    line = "self.next_index[peer] = self._step_back_locked(peer, args, reply)"
    mistake = "self.next_index[:][peer] = self._step_back_locked(peer, args, reply)"
    assert mistake in rows(report(change=(line, mistake), run=("test_fail_agree", 1)).causes.brief_chain[0])


@pytest.mark.slow
def test_the_timeline_of_a_late_command_has_the_change_of_leader_after_its_submission(report):
    found = report("leader-without-progress-steps-down")
    assert "leader, term 2" in [event.text for event in found.story.events]


@pytest.mark.slow
def test_the_rows_below_an_apply_are_not_those_of_another_entry(report):
    before = "            for message in batch:\n                self.apply_ch.put(message)\n"
    after = """\
            copies = []
            for message in batch:
                copies.append(ApplyMsg(True, message.command, message.command_index + (len(batch) > 1)))
            for copy in copies:
                self.apply_ch.put(copy)
"""
    first = report(change=(before, after), run=("test_fail_agree", 1)).causes.chain[0]
    assert first.text.startswith("applies ")
    assert any(row.startswith("copies.append") for row in rows(first))
    [loop] = [line for line in first.lines if line.text.strip() == "for copy in copies:"]
    assert f"command_index={first.text.split()[-1]}," in loop.outcome


@pytest.mark.slow
def test_a_row_that_starts_a_thread_stays_although_no_dependence_leads_to_it(report):
    chain = report("applies-on-many-threads").causes.brief_chain
    assert any(row.startswith("threading.Thread(target=self._put_all") for link in chain for row in rows(link))


GATE = """\
import threading, time

class Server:
    def __init__(self):
        self.guard, self.over, self.bell = threading.Lock(), False, threading.Event()
        self.count = 0

    def kill(self):
        self.over = True

    def is_gone(self):
        return self.over

    def ring(self):
        self.bell.set()

    def enter(self):
        self.guard.acquire()
        if self.is_gone():
            return 0
        self.guard.release()
        with self.guard:
            if self.count >= 0:
                self.count += 2
                self.ring()
        total = self.count + 1
        return total
"""


class Entry:
    name = "test_entry"

    def attempt(self, run):
        cluster = ClassCluster(run, "gate:Server", 1)
        cluster.server(0).enter()
        try:
            with cluster.examining():
                raise ONE_VOTE.broken("it counted wrongly", 0).error()
        except AssertionError as error:
            return error


@pytest.mark.slow
def test_routine_rows_are_recognised_whatever_their_names(tmp_path):
    causes = report_of(Entry(), "gate", GATE, tmp_path).causes
    essential = ["if self.count >= 0:", "self.count += 2", "total = self.count + 1", "return total"]
    routine = ["self.guard.acquire()", "if self.is_gone():", "self.guard.release()", "self.ring()"]
    assert rows(causes.brief_chain[0]) == essential
    assert {*essential, *routine} <= {*rows(causes.chain[0])}


SLOW = """\
import time
from labrpc import rpc

class Server:
    @rpc
    def ask(self, request: str) -> str:
        return request

class Client:
    def __init__(self, servers):
        self.server = servers[0]

    def ask(self):
        reply = self.server.call("Server.ask", "x")
        time.sleep(1)
        time.sleep(100 + len(reply))
"""


class LongWait:
    name = "test_long_wait"

    def attempt(self, run):
        cluster = ClassCluster(run, "slow:Server", 1)
        cluster.spawn(lambda: (cluster.sleep(2), cluster.crash(0)))  # the recording goes on until the last event
        try:
            cluster.client("slow:Client").ask()
        except AssertionError as error:
            return error


def test_the_story_of_a_long_call_says_when_its_message_arrived(tmp_path):
    report = report_of(LongWait(), "slow", SLOW, tmp_path)
    _, reply = report.trace.messages.values()
    waiting = report.causes.chain[0]
    assert waiting.at > 1e9
    assert waiting.arrival == reply.arrival_orders[0]
    assert (reply.order, reply.sent) in {(event.order, event.at) for event in report.story.events}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mutant", "code"),
    [
        ("candidate-defies-the-leader", "if args.term < self.current_term or"),
        ("slow-service-misses-a-message", "self.apply_ch.put(message, timeout=0.1)"),
        ("nothing-new-nothing-to-wait-for", "if saved is not earlier:"),
        ("snapshots-though-told-never", "if self.max_raft_state <= self.raft.persist_bytes():"),
    ],
    ids=["a refusal", "a message to the service", "a skipped wait", "a forbidden save"],
)
def test_the_default_report_keeps_the_faulty_line(report, mutant, code):
    assert any(row.startswith(code) for link in report(mutant).causes.brief_chain for row in rows(link))
