"""`tester hunt` as its users see it, and what it spends its budget on."""

from __future__ import annotations

import re
import shlex
import socket
import textwrap
from collections import Counter
from pathlib import Path

import pytest
from msgspec.structs import replace

from labrpc.base.child_processes import start_python
from labrpc.base.code_rules import FIGURE_2, IS_IMPLEMENTED
from tester.clusters.run import Options
from tester.commands.hunt.never_ran import never_ran
from tester.commands.hunt.placements import Placements, faults_of
from tester.commands.hunt.search import LONG_S, Hunt
from tester.commands.hunt.seeds import Seeds
from tester.commands.hunt.suspects import Suspects
from tester.commands.hunt.trials import Target, Trial, TrialResult
from tester.engine.graded import graded_test, graded_tests
from tester.engine.interrupts import TIME_LIMIT
from tester.engine.shrinking.shrunk_run_file import ShrunkRun
from tester.instructor.samples import correct_designs
from tester.judge.elections import NO_LATE_REQUEST
from tester.report.saved.folder import kept
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import run_in_process, run_tester
from tests.harness.report_reading import flattened
from tests.harness.solutions import changed_reference, plant, plant_mutant
from tests.harness.tester.commands.hunt.fixed_cost import charge_each_run

# ------------------------------------------------------------------ which runs are made

STORM, CHEAP, DEAR = Target("test_storm", "2B"), Target("test_cheap", "2B"), Target("test_dear", "2B")


def test_storms_get_most_of_the_work_and_cheap_tests_more_runs_than_dear_ones():
    costs = {CHEAP: 100, DEAR: 1000, STORM: 500}
    strategy, seeds = Seeds(list(costs), 7), {target: [] for target in costs}
    for _ in range(500):
        trial = strategy.next()
        seeds[trial.target].append(trial.seed)
        strategy.learn(trial, TrialResult(cost=costs[trial.target], is_stormy=trial.target == STORM))
    work = {target: len(seeds[target]) * cost for target, cost in costs.items()}
    assert work[STORM] / sum(work.values()) == pytest.approx(0.75, abs=0.02)
    assert work[CHEAP] == pytest.approx(work[DEAR], abs=1000)
    assert seeds[DEAR][:3] == [7, 8, 9]


def hunted(targets, outcome_of, **options):
    """A hunt in which a run costs a second, unless it meets its limit."""
    hunt = Hunt(list(targets), Seeds(targets, 1), 60, **options)

    def make(trial, limit_s):
        outcome = outcome_of(trial)
        return replace(outcome, cpu_s=limit_s if outcome.verdict and outcome.verdict.breaks(TIME_LIMIT) else 1)

    hunt.search(make)
    return hunt


def test_an_endless_run_is_given_up_and_the_hunt_goes_on_without_its_test():
    endless = TrialResult(verdict=TIME_LIMIT.broken("too long"))
    hunt = hunted([STORM, CHEAP], lambda trial: endless if trial.target == STORM else TrialResult(cost=1))
    assert (hunt.finding, hunt.endless, hunt.targets) == (None, [Trial(STORM, 1)], [CHEAP])
    assert (hunt.cpu_s, hunt.runs) == (60, 1 + 60 - LONG_S)


@pytest.mark.parametrize("is_named", [False, True], ids=["all-parts", "named"])
def test_an_unwritten_part_is_left_out_with_those_that_build_on_it_unless_it_is_named(is_named):
    targets = [Target(f"test_{part}_storm", part) for part in ("2A", "2B", "2C", "3A")]
    missing = TrialResult(verdict=IS_IMPLEMENTED.broken("start is missing"), cpu_s=1)
    hunt = hunted(
        targets, lambda trial: missing if trial.target.part == "2B" else TrialResult(), skips_unwritten=not is_named
    )
    assert hunt.finding == ((Trial(targets[1], 1), missing) if is_named else None)
    assert hunt.unwritten == ([] if is_named else ["2B", "2C"])


def test_each_set_of_placements_is_tried_once_and_smaller_sets_first():
    points = [("fault", number) for number in range(5)]
    strategy, tried = Placements([STORM], 1, 3), []
    while trial := strategy.next():
        assert not strategy.is_finished
        placed = [key for key in trial.plan.overrides if key in points]
        tried.append(frozenset(placed))
        strategy.learn(trial, TrialResult(placements=tuple(key for key in points if key > max(placed, default=()))))
    assert [len(each) for each in tried] == [0] + [1] * 5 + [2] * 10 + [3] * 10
    assert len(set(tried)) == len(tried)
    assert strategy.is_finished
    assert strategy.passed[STORM] == Counter({0: 1, 1: 5, 2: 10, 3: 10})


# ------------------------------------------------------------------ graded tests


def hunt_2a(options, strategy=Seeds):
    """Hunts in this process, without pytest."""
    targets = [Target(test.name, "2A") for test in graded_tests("2A")]
    hunt = Hunt(targets, strategy(targets, 1), 60)
    hunt.search(lambda trial, limit_s: trial.make(graded_test(trial.target.name), options, limit_s))
    return hunt


@pytest.mark.slow
def test_the_same_seed_finds_the_same_run(tmp_path):
    options = Options(solution=plant_mutant("double-vote", tmp_path))
    first, second = (hunt_2a(options) for _ in range(2))
    assert first.finding is not None
    assert (first.runs, first.finding[0]) == (second.runs, second.finding[0])
    assert replace(first.finding[1], cpu_s=0) == replace(second.finding[1], cpu_s=0)


@pytest.mark.slow
def test_one_placed_fault_shows_a_double_vote(tmp_path):
    options = Options(solution=plant_mutant("double-vote", tmp_path))
    hunt = hunt_2a(options, strategy=lambda *given: Placements(*given, 1))
    trial, outcome = hunt.finding
    assert (faults_of(trial), outcome.verdict.rule) == (1, "one-vote")


@pytest.mark.slow
def test_without_parts_only_those_are_hunted_that_are_written(tmp_path, monkeypatch):
    start = "        with self.mu:\n"
    source = (ROOT / "raft" / "raft.py").read_text()
    head = source[source.index("    def start(") :].partition(start)[0]
    changed_reference(tmp_path, head, f'{head}        raise NotImplementedError("2B: start")\n')
    (tmp_path / "kvraft").rename(tmp_path / "aside")
    monkeypatch.chdir(tmp_path)
    code, printed = run_tester("hunt", "--solution", str(tmp_path), "--seed", "1", "--exhaustive", "0")
    assert code == 0, printed
    assert "in parts 2A, 2B, 2C and 2D " in printed
    assert "not implemented yet: parts 2B, 2C and 2D\n" in printed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ("9Z", "part 9Z is not one of 1A, 2A"),
        ("2AB", "2AB is not a part, a test or a file"),
        ("test_log_strom", "did you mean test_log_storm?"),
        ("2A --seconds 0", "--seconds 0 is not a valid duration"),
        ("2A -n 0", "-n 0 is not a number of processes"),
        ("2A --exhaustive -1", "--exhaustive -1 is not a number of faults"),
        ("2A --seed x", "--seed x is not a number"),
        ("2A --solution nowhere", "--solution nowhere is not a folder"),
        ("test_initial_election --exhaustive 1", "--exhaustive needs a storm"),
        ("", "there is no solution here"),
    ],
)
def test_bad_arguments_are_refused(arguments, said, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    code, printed = run_tester("hunt", *arguments.split())
    assert code == 2
    assert said in printed


# ------------------------------------------------------------------ servers of one's own

SERVERS = """
from labrpc import ClientEnd, Disk, rpc

class Shelf:
    def __init__(self, disk: Disk) -> None:
        self.disk, self.items = disk, disk.load([])

    @rpc
    def put(self, item: int) -> bool:
        if item < 0:
            raise ValueError(item)
        self.items = [*self.items, item]
        self.disk.save(self.items)
        return True

    def count(self) -> int:
        return len(self.items)

class Porter:
    def __init__(self, servers: list[ClientEnd]) -> None:
        self.shelf = servers[0]

    def bring(self) -> None:
        for _ in range(TRIES):
            if self.shelf.call("Shelf.put", 1, timeout=0.1):
                return
"""

TEST = """
from shelves import Porter, Shelf
from tester.clusters.storm import Storm

def test_shelf(own_cluster, lab_run):
    storm = Storm(lab_run)
    cluster = own_cluster(Shelf, 1)
    brought = []

    def bring(random, porter):
        brought.append(porter.bring())

    storm.rage(cluster, {bring: [cluster.client(Porter)]}, faults=FAULTS)
    storm.settle()
    assert cluster.server(0).count() >= len(brought), "an item is lost"

def test_without_a_cluster():
    raise AssertionError("a hunt does not run this")
"""


@pytest.fixture
def project(pytester):
    """Writes a project whose client gives up after `tries`: so many lost requests lose an item."""

    def write(tries: int, faults: tuple[str, ...] = ("lose",)) -> Path:
        (pytester.path / "shelves.py").write_text(textwrap.dedent(SERVERS).replace("TRIES", str(tries)))
        (pytester.path / "test_shelves.py").write_text(TEST.replace("FAULTS", repr(faults)))
        return pytester.path

    return write


def assert_replays(pytester, printed):
    """The report's command must repeat the run that the hunt has kept."""
    digest = kept(pytester.path)[0].failure.journal_hash
    command = shlex.split(re.search(r"replay +pytest (.*)", printed)[1])
    result = run_in_process(pytester, *command, "-v")
    result.assert_outcomes(failed=1)
    assert f"hash {digest}" in result.stdout.str()


@pytest.mark.smoke("tester hunt")
@pytest.mark.parametrize(
    "more", ["", *(pytest.param(more, marks=pytest.mark.slow) for more in ("--no-shrink", "-n 2"))]
)
def test_a_finding_is_reported_with_a_command_that_replays_it(project, pytester, more):
    project(tries=1, faults=("disconnect",))
    code, printed = run_tester("hunt", "--seed", "1", *more.split())
    assert code == 1, printed
    assert re.search(r"found after \d+ runs? and [\d.]+ CPU seconds: test_shelf fails", printed)
    assert ("--shrunk" in printed) == (more != "--no-shrink")
    assert_replays(pytester, printed)


@pytest.mark.slow
def test_without_a_finding_the_lines_that_never_ran_are_listed(project, monkeypatch):
    charge_each_run(monkeypatch, cpu_s=0.025)
    project(tries=1000)
    code, printed = run_tester("hunt", "test_shelves.py", "--seed", "1", "--seconds", "0.5")
    assert code == 0, printed
    line = SERVERS.splitlines().index("            raise ValueError(item)") + 1
    assert re.findall(r"^    (\S+) +in (\S+)$", printed, re.MULTILINE) == [(f"shelves.py:{line}", "Shelf.put")]


@pytest.mark.slow
@pytest.mark.parametrize("more", ["", "--no-shrink"])
@pytest.mark.parametrize("needed", [1, 2])
def test_a_mistake_is_found_with_as_many_faults_as_it_needs(project, pytester, needed, more):
    project(tries=needed)
    assert run_tester("hunt", "--seed", "1", "--exhaustive", str(needed - 1))[0] == 0
    code, printed = run_tester("hunt", "--seed", "1", "--exhaustive", "3", *more.split())
    assert code == 1, printed
    assert f"test_shelf fails with {needed} fault" in printed
    assert_replays(pytester, printed)
    if not more:
        assert printed.count("put to server 0, is lost") == needed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "most", "more", "counts"),
    [
        # Each try has a request and an answer. If one of them is lost, there is another try.
        (("lose",), 3, "", "2 with 1, 4 with 2, 8 with 3"),
        (("lose",), 3, "-n 2", "2 with 1, 4 with 2, 8 with 3"),
        # Request and answer are lost or late; the server's timers fire; it crashes before its save, or its answer.
        (("lose", "lag", "echo", "hurry", "crash"), 1, "", "7 with 1"),
    ],
)
def test_the_number_of_runs_is_that_of_the_placements(project, faults, most, more, counts):
    project(tries=1000, faults=faults)
    code, printed = run_tester("hunt", "--seed", "1", "--exhaustive", str(most), *more.split())
    assert code == 0, printed
    assert f"test_shelf: 1 run without a fault, {counts}\n" in printed
    assert "\nsearch complete" in printed


@pytest.mark.slow
def test_a_search_that_the_budget_ends_says_so(project):
    project(tries=1000)
    code, printed = run_tester("hunt", "--seed", "1", "--exhaustive", "30", "--seconds", "0.3")
    assert code == 0, printed
    assert "search INCOMPLETE" in printed


# ------------------------------------------------------------------ watched variables


@pytest.fixture
def falling_index(pytester):
    """A solution in which a watched variable falls that nothing reads."""
    before = "    def get_state(self)"
    source = (ROOT / "raft" / "raft.py").read_text()
    head = source[source.index(before) :].partition("        with self.mu:\n")
    head = head[0] + head[1]
    fall = "            self._commit_index = 1\n        with self.mu:\n            self._commit_index = 0\n"
    return str(changed_reference(pytester.path / "solution", head, head + fall))


def listed_warnings(printed):
    """(text, pytest's arguments) of each."""
    found = re.findall(
        r"^  (\S.*)\n(?:.* tried to turn this warning into a failure\n)? +to see it again: pytest (.*)",
        printed,
        re.MULTILINE,
    )
    return [(text, shlex.split(command)) for text, command in found]


@pytest.mark.slow
@pytest.mark.parametrize("more", ["test_initial_election", "2A --exhaustive 0"])
def test_a_breach_ends_no_hunt_and_is_listed_with_a_command(falling_index, pytester, more, monkeypatch):
    charge_each_run(monkeypatch, cpu_s=0.025)
    code, printed = run_tester("hunt", *more.split(), "--solution", falling_index, "--seed", "1", "--seconds", "0.5")
    assert code == 0, printed
    [(text, command)] = listed_warnings(printed)
    assert text in run_in_process(pytester, *command).stdout.str()


@pytest.mark.slow
def test_a_hunt_names_a_vote_request_that_convicts_nobody_and_aims_at_it(pytester, monkeypatch):
    charge_each_run(monkeypatch, cpu_s=1)  # the budget buys two runs on any machine
    [design] = [design for design in correct_designs.load_all(ROOT) if design.name == "late-vote-requests"]
    arguments = "--solution", str(plant(design, pytester.path / "solution")), "--seed", "10", "--seconds", "2"
    code, printed = run_tester("hunt", "test_election_storm", *arguments)
    assert code == 0, printed
    assert any(f"rule {NO_LATE_REQUEST.name}" in text for text, _ in listed_warnings(printed))
    assert "tried to turn this warning into a failure" in printed


@pytest.mark.slow
def test_a_hunt_can_ignore_breaches(falling_index):
    arguments = "--solution", falling_index, "--seed", "1", "--seconds", "0.3", "--no-watch"
    code, printed = run_tester("hunt", "test_initial_election", *arguments)
    assert (code, listed_warnings(printed)) == (0, [])


@pytest.mark.slow
def test_a_shrunk_run_can_end_at_a_breach(falling_index, run_pytest, tmp_path):
    ShrunkRun("test_initial_election", 1, {}, breaches_fail=True).save(file := tmp_path / "run.json")
    result = run_pytest("-k", "test_initial_election", "--shrunk", str(file), "--solution", falling_index)
    assert f"rule {FIGURE_2.name}" in flattened(result.stdout.str())


def test_no_run_is_aimed_at_a_test_that_the_hunt_has_dropped():
    suspects = Suspects()
    suspects.learn(Trial(STORM, 1), TrialResult(cost=600, is_stormy=True, suspects=(IS_IMPLEMENTED.broken("waived"),)))
    assert suspects.next([CHEAP]) is None
    assert suspects.next([CHEAP, STORM]).target == STORM


def test_a_harmless_warning_gets_ever_less_of_the_work():
    result = TrialResult(cost=600, is_stormy=True, suspects=(IS_IMPLEMENTED.broken("waived"),), cpu_s=1)
    hunt, trials = Hunt([STORM], Seeds([STORM], 1), 250), []
    hunt.search(lambda trial, _: trials.append(trial) or result)
    assert [sum(each.is_aimed for each in some) for some in (trials[:100], trials[100:])] == [50, 50]
    assert [each.seed for each in trials if not each.is_aimed] == list(range(1, 151))


BRIEFLY_WRONG = """
import threading, time
from labrpc import Disk, rpc

class Counter:
    def __init__(self, disk: Disk) -> None:
        self.disk, self.current_term = disk, disk.load(5)
        threading.Thread(target=self.rewrite, daemon=True).start()

    def rewrite(self) -> None:
        time.sleep(0.777)
        term = self.current_term
        self.disk.save(0)
        self.current_term = 0
        time.sleep(0.0001)
        self.current_term = term
        self.disk.save(term)

    @rpc
    def term(self, args: int) -> int:
        return self.current_term
"""

TEST_OF_BRIEFLY_WRONG = """
from briefly_wrong import Counter
from tester.clusters.storm import Storm

def test_counter(own_cluster, lab_run):
    storm = Storm(lab_run)
    cluster = own_cluster(Counter, 1)
    storm.rage(cluster, {}, faults=["crash"], until=lambda: cluster.now > 1)
    cluster.sleep(2)
    assert cluster.server(0).term(0) == 5
"""


@pytest.mark.slow
@pytest.mark.parametrize("more", ["", "--no-shrink"])
def test_aimed_faults_turn_a_breach_into_a_failure_that_replays(pytester, more):
    pytester.makepyfile(briefly_wrong=BRIEFLY_WRONG, test_counter=TEST_OF_BRIEFLY_WRONG)
    code, printed = run_tester("hunt", "--seed", "1", "--seconds", "60", *more.split())
    assert code == 1, printed
    assert "with faults chosen to turn a warning into a failure" in printed
    assert_replays(pytester, printed)


@pytest.mark.slow
def test_pytest_warns_once_of_a_line_that_breaches_in_many_runs(falling_index, run_pytest):
    result = run_pytest("-k", "test_initial_election", "--runs", "3", "--solution", falling_index)
    result.assert_outcomes(passed=3, warnings=1)


@pytest.mark.slow
def test_an_error_of_the_harness_is_no_finding(project, pytester):
    project(tries=1)
    (pytester.path / "test_shelves.py").write_text(
        "from labrpc.errors import HarnessError\ndef test_shelf(lab_run): raise HarnessError('the disk is full')"
    )
    code, printed = run_tester("hunt", "test_shelves.py", "--seed", "7")
    assert code == 3, printed
    assert "test_shelf with seed 7: " in printed
    assert "the disk is full" in printed
    assert "found after" not in printed


@pytest.mark.slow
def test_busy_workers_end_when_the_hunt_is_killed(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(120)
        (tmp_path / "test_it.py").write_text(
            "import socket\n\n"
            "def test_it(raft_cluster):\n"
            f"    socket.create_connection({listener.getsockname()!r}).recv(1)\n"
        )
        with start_python("tester", "hunt", "test_it.py", "-n", "2", "--seconds", "600", cwd=tmp_path) as hunt:
            try:
                workers = [listener.accept()[0] for _ in range(2)]
            finally:
                hunt.kill()
    for worker in workers:
        with worker:
            worker.settimeout(120)
            assert worker.recv(1) == b""


@pytest.mark.slow
def test_lines_that_never_ran_begin_with_the_hunted_package():
    every_second = range(0, len(Options(covers=True).coverage()), 2)
    packages = [each.file.partition("/")[0] for each in never_ran(Options(), {None: every_second}, ["6A"])]
    assert list(dict.fromkeys(packages))[:4] == ["txnkv", "shardkv", "kvraft", "raft"]
