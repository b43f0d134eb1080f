"""Figure 2's variables are watched: a breach is a warning with its line, and the watch changes no run."""

from __future__ import annotations

import textwrap

import pytest

from labrpc.base.code_rules import FIGURE_2
from labrpc.base.project import Project
from labrpc.compiler import bundle
from labrpc.errors import CodeFault
from labrpc.virtual.untrusted_child import Bounds
from labrpc.wire.journal import Reported
from tester.clusters import options as options_module
from tester.clusters.own_cluster import ClassCluster
from tester.clusters.run import Options, Run
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.report.compose.report_text import report_text
from tests.harness.report_reading import flattened

SOURCE = """\
import asyncio, queue, threading, time
from dataclasses import dataclass
from labrpc import message, rpc

@dataclass(slots=True)
class State:
    currentTerm: int = 3
    votedFor: int = -1

@message
@dataclass
class Saved:
    current_term: int = 3
    voted_for: int | None = None

@dataclass
class Snapshot:
    last_applied: int

class Progress:
    commit_index = 5

class Machine:
    def __init__(self, raft):
        self.raft, self.last_applied = raft, 5
        self.last_applied = 4

class Guarded:
    calls = 0
    _voted_for, _current_term = None, 3

    @property
    def current_term(self):
        self.calls += 1
        return self._current_term

    @current_term.setter
    def current_term(self, term):
        self._current_term = term  # setter

    def __getattr__(self, name):
        self.calls += 1
        raise AttributeError(name)

class Server:
    def __init__(self):
        self.current_term, self.commit_index, self.voted_for = 9, 5, 2
        self.restore()
        self.state, self.saved, self.mu = State(), Saved(), threading.Lock()

    def restore(self):
        self.current_term = 3
        self.voted_for = None

    @rpc
    def ping(self, args: int) -> int:
        return args

    def deepest(self, depth=0):
        try:
            self.commit_index -= 1
            return self.deepest(depth + 1)
        except RecursionError:
            return depth

    def act(self):
"""


@pytest.fixture
def acted(tmp_path):
    """Calls a method with the given statements on each of two servers. Returns the run and the last result."""
    runs = []

    def act(statements, **options):
        (tmp_path / "watched.py").write_text(SOURCE + textwrap.indent(statements, " " * 8) + "\n")
        runs.append(run := Run(1, Options(project=Project((("watched", str(tmp_path / "watched.py")),)), **options)))
        cluster = ClassCluster(run, "watched:Server", 2)
        return run, [cluster.server(index).act() for index in range(2)][-1]

    act.runs = runs
    yield act
    for run in runs:
        run.close()


def place(line):
    """Of line `line` of the statements, counted from 1."""
    return f"watched.py:{len(SOURCE.splitlines()) + line}"


BREACHES = {  # name -> (statements, of which the last is at fault; variable; old value; new value)
    "plain": ("self.current_term = 2", "current_term", 3, 2),
    "augmented": ("self.commit_index -= 1", "commit_index", 5, 4),
    "annotated": ("self.commit_index: int = 0", "commit_index", 5, 0),
    "tuple": ("x, [self.commit_index, y] = 1, (2, 3)", "commit_index", 5, 2),
    "chain": ("x = self.commit_index = 1", "commit_index", 5, 1),
    "slots": ("del self.current_term; [self.state][0].currentTerm = 1", "current_term", 3, 1),
    "state that is saved as it is": ("del self.current_term; self.saved.current_term = 1", "current_term", 3, 1),
    "state machine": ("Machine(self).last_applied = 1", "last_applied", 4, 1),
    "second vote": ("self.voted_for = 0\nself.voted_for = 1", "voted_for", 0, 1),
    "vote taken back": ("del self.voted_for; self.state.votedFor = 1\nself.state.votedFor = -1", "voted_for", 1, -1),
    "term only after a wait": (
        "self.voted_for = 0\nself.voted_for = None; time.sleep(0.1); self.current_term += 1", "voted_for", 0, None,
    ),
    "low at the release": ("with self.mu:\n  self.commit_index = 9\n  self.commit_index = 2", "commit_index", 5, 2),
    "low between two holds": (
        "for index in (2, 5):\n  with self.mu: self.commit_index = index", "commit_index", 5, 2,
    ),
    "low during a wait": (
        "with (c := threading.Condition()): self.commit_index = 2; c.wait(0.1); self.commit_index = 5",
        "commit_index", 5, 2,
    ),
    "low for a moment without a lock": ("self.commit_index = 2; self.commit_index = 5", "commit_index", 5, 2),
    "lock that is never released": ("self.mu.acquire(); self.commit_index = 2", "commit_index", 5, 2),
    "term only after the release": (
        "self.voted_for = 0\nself.mu.acquire(); self.voted_for = 1; self.mu.release(); self.current_term += 1",
        "voted_for", 0, 1,
    ),
    "lost update": (
        "def overtaken(): self.commit_index = 50; return 1\nself.commit_index += overtaken()", "commit_index", 50, 6,
    ),
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", BREACHES)
def test_a_breach_is_reported_once_with_its_line(acted, name):
    statements, variable, old, new = BREACHES[name]
    run, _ = acted(statements)
    [breach] = run.breaches
    event = list(run.clusters[0].journal)[breach.events[0] - 1]
    assert isinstance(event, Reported)
    assert (breach.rule, breach.hosts, breach.place) == (FIGURE_2.name, ("0",), place(len(statements.splitlines())))
    assert breach.facts == {"variable": variable, "old": old, "new": new, "at_ns": event.at}
    assert run.warnings == [breach.text]


LEGAL = {
    "rising": "self.current_term += 1; self.commit_index = 5",
    "term first": "self.voted_for = 0; self.current_term += 1; self.voted_for = None; self.voted_for = 1",
    "vote first": "self.voted_for = 0; self.voted_for = None; self.current_term += 1; self.voted_for = 1",
    "both at once": "self.voted_for = 0; self.voted_for, self.current_term = 1, 4",
    "the same vote again": "self.voted_for = 0; self.voted_for = 0",
    "no vote either way": "self.voted_for = -1; self.voted_for = None; self.voted_for = 0",
    "vote first, then a long computation": (
        "self.voted_for = 0; self.voted_for = None; [x for x in range(30_000)]; self.current_term += 1"
    ),
    "vote first, then a wait for a lock": (
        "def hold():\n    with self.mu: time.sleep(0.1)\nthreading.Thread(target=hold).start(); time.sleep(0.05)\n"
        "self.voted_for = 0; self.voted_for = None; self.mu.acquire(); self.current_term += 1"
    ),
    "message": "sent = Saved(); sent.current_term = 0; sent.voted_for = 0; sent.voted_for = 1",
    "snapshot": "self.snapshot = Snapshot(5); self.snapshot.last_applied = 0",
    "record of a peer": "peer = Progress(); peer.raft = self; peer.commit_index = 0",
    "clamped": "with self.mu: self.commit_index = 9; self.commit_index = 7",
    "taken back": "with self.mu: self.commit_index += 1; queue.Queue().put_nowait(1); self.commit_index -= 1",
    "counted again": "with self.mu:\n  self.commit_index = 0\n  for _ in range(30_000): self.commit_index += 1",
    "inner hold": "with (mu := threading.RLock()):\n  with mu: self.commit_index = 0\n  self.commit_index = 5",
    "tentative vote": "with self.mu: self.voted_for = 1; self.voted_for = None",
    "vote restored": "self.voted_for = 1\nwith self.mu: self.voted_for = None; self.voted_for = 1",
    "vote first, under a lock": "self.voted_for = 1\nwith self.mu: self.voted_for = 0; self.current_term += 1",
    "clamped in a coroutine": "async def f(): self.commit_index = 9; self.commit_index = 7\nasyncio.run(f())",
    "copy": "self.state.currentTerm = -1",
    "full record of a peer": "peer = Progress(); peer.last_applied = 1; peer.commit_index = 0",
    "records in a dict": "del self.current_term; self.peers = {1: State()}; self.peers[1].currentTerm = 0",
    "replicators in a list": "self.state = Progress(); self.state.all = [m := Machine(self)]; m.last_applied = 0",
    "construction after the start": "Machine(self)",
    "no numbers": "self.commit_index = None; self.commit_index = {}; self.commit_index = 10**30; self.commit_index = 0",
}


@pytest.mark.slow
@pytest.mark.parametrize("name", LEGAL)
def test_what_is_no_breach(acted, name):
    run, _ = acted(f"{LEGAL[name]}\ntime.sleep(0.1); Machine(self).last_applied = 0")
    assert [each.place for each in run.breaches] == [place(len(LEGAL[name].splitlines()) + 1)]


@pytest.mark.slow
def test_other_tasks_see_a_value_at_an_await(acted):
    run, _ = acted(
        "async def f(): self.commit_index = 2; await asyncio.sleep(0); self.commit_index = 5\nasyncio.run(f())"
    )
    assert [each.place for each in run.breaches] == [place(1)]


@pytest.mark.slow
def test_the_watch_calls_no_code_under_test(acted):
    run, calls = acted(
        "del self.current_term; guarded = Guarded(); "
        "guarded.current_term = 1; guarded.voted_for = 0; return guarded.calls"
    )
    setter = next(number for number, line in enumerate(SOURCE.splitlines(), 1) if line.endswith("# setter"))
    assert ([each.place for each in run.breaches], calls) == ([f"watched.py:{setter}"], 0)


@pytest.mark.slow
def test_the_watch_changes_no_run_and_no_depth_of_recursion(acted, monkeypatch):
    watched, depth = acted("return self.deepest()")
    monkeypatch.setattr(bundle, "watch_assignments", lambda tree: tree)
    monkeypatch.setattr(bundle, "cached", lambda make, *inputs: make())
    options_module._bundle.cache_clear()
    plain, plain_depth = acted("return self.deepest()")
    assert (len(watched.breaches), len(plain.breaches)) == (1, 0)
    assert (watched.journal_hash, depth) == (plain.journal_hash, plain_depth)


@pytest.mark.slow
@pytest.mark.parametrize("sandbox", [False, True])
def test_processes_report_the_same(acted, sandbox):
    statements = "self.voted_for = 'a'; self.voted_for = None\nself.commit_index = 0"
    threads, processes = acted(statements)[0], acted(statements, servers="processes", sandbox=sandbox)[0]
    assert len(threads.breaches) == 2
    assert (processes.breaches, processes.journal_hash) == (threads.breaches, threads.journal_hash)


@pytest.mark.slow
def test_a_breach_comes_before_the_failure_that_follows_it(acted):
    with pytest.raises(CodeFault):
        acted("self.voted_for = 0; self.voted_for = 1; assert False")
    assert [each.place for each in acted.runs[0].breaches] == [place(1)]


def test_a_breach_can_be_a_failure(acted):
    with pytest.raises(CodeFault) as raised:
        acted("self.current_term = 2", breaches_fail=True)
    evidence = Evidence(acted.runs[0], raised.value, "test")
    assert (evidence.verdict.kind, Report.of(evidence).causes.clues, evidence.run.warnings) == (
        (FIGURE_2.name, place(1)),
        [],
        [],
    )


@pytest.mark.slow
def test_a_line_that_keeps_breaking_an_invariant_warns_once_and_stays_within_the_sandboxs_bounds(acted):
    run, _ = acted("self.commit_index = 9999\nfor _ in range(1100): self.commit_index -= 1; time.sleep(0.001)")
    reports = [event for event in run.clusters[0].journal if isinstance(event, Reported) and event.host == "0"]
    assert (len(run.warnings), 100 < len(reports) < Bounds().reports) == (1, True)


def test_a_breach_is_the_first_clue(acted):
    run, _ = acted("self.current_term = 2")
    evidence, [breach] = Evidence(run, AssertionError("it failed"), "test"), run.breaches
    [clue] = Report.of(evidence).causes.clues
    assert (breach.hosts, clue.hosts, clue.place) == (("0",), ("1",), breach.place), "the clue is the latest breach"
    assert flattened(report_text(Report.of(evidence), place="")).count("which Figure 2 does not allow") == 1
