"""The pytest plugin as students use it: options, ids, reports, replay and determinism."""

from __future__ import annotations

import contextlib
import os
import re
import shlex
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import pytest

from labrpc.wire.journal import Controlled, Journal
from tester.engine.graded import graded_tests
from tester.parts import PARTS
from tests.harness.conftest import REACH, ROOT
from tests.harness.histories import load_history
from tests.harness.report_reading import flattened
from tests.harness.solutions import changed_reference, plant_mutant

pytestmark = pytest.mark.slow

LABS = ROOT / "tests" / "labs" / "test_2a_election.py"
TWO = ("-k", "test_initial_election or test_many_elections")
"""Selects two tests of part 2A, which are worth 20 points."""


@pytest.fixture(scope="module")
def double_vote(tmp_path_factory) -> Path:
    """A solution whose servers vote twice in a term."""
    return plant_mutant("double-vote", tmp_path_factory.mktemp("double-vote"))


def failing(run_pytest, double_vote: Path, *arguments: str) -> pytest.RunResult:
    result = run_pytest(
        "--solution", str(double_vote), "--seed", "2", "--runs", "2", "-x", "-k", "many_elections", *arguments
    )
    assert result.ret == 1
    return result


def test_a_part_is_selected_by_its_mark(run_pytest):
    result = run_pytest("-m", "2A", "--collect-only", "-q")
    names = [test.name for test in graded_tests("2A")]
    result.stdout.fnmatch_lines([*(f"*::{name}" for name in names), f"{len(names)} tests*"])
    assert run_pytest("-m", "2B", "--collect-only", "-q").ret == pytest.ExitCode.NO_TESTS_COLLECTED


def test_ids_do_not_depend_on_the_seed_and_runs_are_numbered(run_pytest):
    first = run_pytest("--runs", "2", "--collect-only", "-q").outlines[:6]
    second = run_pytest("--runs", "2", "--collect-only", "-q", "--seed", "99").outlines[:6]
    assert first == second
    assert first[0].endswith("::test_initial_election[run0]")
    assert first[1].endswith("::test_initial_election[run1]")


def test_the_environment_may_name_the_seed(run_pytest, monkeypatch):
    monkeypatch.setenv("RAFTLAB_SEED", "0x10")
    run_pytest("--collect-only").stdout.fnmatch_lines("raftlab: --seed 16;*")
    run_pytest("--collect-only", "--seed", "3").stdout.fnmatch_lines("raftlab: --seed 3;*")
    monkeypatch.setenv("RAFTLAB_SEED", "any")
    run_pytest("--collect-only").stderr.fnmatch_lines("*RAFTLAB_SEED=any is not a seed*")


def test_a_report_of_one_line_is_the_verdict_with_its_place(run_pytest, double_vote):
    result = run_pytest("--solution", str(double_vote), "--seed", "2", "-k", "many_elections", "--tb=line")
    result.stdout.fnmatch_lines("*test_2a_election.py:*: server 2 voted for 1 and for 6 *")


def test_without_a_seed_a_fresh_one_is_drawn_and_shown(run_pytest, monkeypatch):
    monkeypatch.delenv("RAFTLAB_SEED")
    seeds = set()
    for _ in range(2):
        result = run_pytest("--collect-only")
        match = re.search(r"raftlab: --seed (\d+); one run", result.stdout.str())
        assert match is not None
        seeds.add(match.group(1))
    assert len(seeds) == 2


def test_seed_and_hash_are_in_every_report_and_junit_file_and_repeat(run_pytest, tmp_path):
    hashes = []
    for servers in ("threads", "processes"):
        path = tmp_path / "results.xml"
        result = run_pytest(*TWO, "--seed", "0x10", "--runs", "2", "--servers", servers, f"--junitxml={path}")
        result.assert_outcomes(passed=4)
        cases = list(ElementTree.parse(path).iter("testcase"))
        properties = [{entry.get("name"): entry.get("value") for entry in case.iter("property")} for case in cases]
        assert [entry["seed"] for entry in properties] == ["16", "17"] * 2
        hashes.append([entry["journal_hash"] for entry in properties])
    assert hashes[0] == hashes[1]
    assert len(set(hashes[0])) == 4


def test_a_failing_run_reports_what_failed_when_and_how_to_replay_it(run_pytest, double_vote):
    result = failing(run_pytest, double_vote, "--junitxml=out.xml")
    text = result.stdout.str()
    verdict = re.search(
        r"server \d voted for \d and for \d in term \d+ \(§5\.2: at most one vote per term\) at [\d.]+ s",
        flattened(text),
    )
    assert verdict is not None, text
    for expected in ("rule one-vote at ", "What happened", "✗ yes, term"):
        assert expected in flattened(text)
    assert "tests/labs/test_2a_election.py:" in text
    assert "Traceback" not in text

    replay = re.search(r"replay +pytest (.+)", text)
    assert replay is not None
    again = run_pytest(*shlex.split(replay.group(1))[1:], "--verbosity=1", tests=shlex.split(replay.group(1))[0])
    assert again.ret == 1
    assert ("virtual time  " in text, "virtual time  " in again.stdout.str()) == (False, True)
    assert verdict.group(0) in flattened(again.stdout.str())
    [digest] = set(re.findall(r'name="journal_hash" value="(\w+)"', Path("out.xml").read_text()))
    assert (digest in text, f"hash {digest}" in again.stdout.str()) == (False, True)


def test_the_report_shows_what_servers_printed(run_pytest, double_vote, tmp_path):
    solution = tmp_path / "talkative"
    plant_mutant("double-vote", solution)
    file = solution / "raft" / "raft.py"
    text = file.read_text()
    file.write_text(
        text.replace(
            "        self.role = Role.CANDIDATE\n",
            "        self.role = Role.CANDIDATE\n        print('I stand for', self.current_term + 1)\n",
        )
    )
    short = failing(run_pytest, solution).stdout.str()
    assert re.search(r"printed lines?: add -v", short)
    assert "I stand for" not in short
    silent, talkative = (failing(run_pytest, code, "-v").stdout.str() for code in (double_vote, solution))
    assert "I stand for" in talkative
    assert re.search(r"hash (\w+)", silent).group(1) == re.search(r"hash (\w+)", talkative).group(1), (  # type: ignore[union-attr]
        "a print statement must not change the run"
    )


@pytest.mark.parametrize(
    ("no_color", "arguments", "coloured"), [("", ["--color=yes"], True), ("1", [], False), ("", [], False)]
)
def test_the_report_is_coloured_only_on_request(run_pytest, double_vote, monkeypatch, no_color, arguments, coloured):
    monkeypatch.setenv("NO_COLOR", no_color)
    if not no_color:
        monkeypatch.delenv("NO_COLOR")
    assert ("\x1b[" in failing(run_pytest, double_vote, *arguments).stdout.str()) is coloured


@pytest.mark.parametrize("workers", ["0", "2"])
def test_summaries_give_the_verdict_and_junit_files_have_no_colours(run_pytest, double_vote, tmp_path, workers):
    path = tmp_path / "results.xml"
    options = ["--seed", "2", "-k", "many_elections", "-n", workers, "--color=yes", f"--junitxml={path}"]

    result = run_pytest("--solution", str(double_vote), *options)

    result.stdout.fnmatch_lines(["*31m*server 2 voted for 1 and for 6*", "*FAILED* - server 2 voted*"])
    [failure] = ElementTree.parse(path).iter("failure")
    assert failure.get("message").startswith("server 2 voted for 1 and for 6")
    assert "What happened" in failure.text
    assert "#x1B" not in failure.text


def test_runs_of_one_test_spread_over_workers(run_pytest, tmp_path):
    path = tmp_path / "results.xml"
    result = run_pytest("--runs", "8", "-n", "2", "-k", "initial", "--seed", "5", "-v", f"--junitxml={path}")
    result.assert_outcomes(passed=8)
    workers = set(re.findall(r"\[(gw\d)\]", result.stdout.str()))
    assert workers == {"gw0", "gw1"}
    seeds = sorted(
        int(entry.get("value") or 0)
        for entry in ElementTree.parse(path).iter("property")
        if entry.get("name") == "seed"
    )
    assert seeds == list(range(5, 13))


def test_check_determinism_passes_on_the_reference(run_pytest):
    run_pytest("--check-determinism", "-k", "initial", "--seed", "3").assert_outcomes(passed=1)


def test_check_determinism_names_the_first_event_that_differs(run_pytest, tmp_path):
    # An object's address differs from process to process: the one thing a server can get at that no seed decides.
    by_address = "0.3 + (id(object()) >> 4) % 1000 / 5000"
    solution = changed_reference(tmp_path / "solution", "random.uniform(*ELECTION_TIMEOUT)", by_address)
    result = run_pytest("--check-determinism", "-k", "initial", "--seed", "3", "--solution", str(solution))
    assert result.ret == 1
    text = result.stdout.str()
    assert "seed 3 gave two different runs: event" in text
    assert "first run: " in text
    assert "second run: " in text


def test_journals_and_histories_are_kept_in_the_given_folder(run_pytest, tmp_path):
    tests = str(LABS.with_name("test_4a_kvraft.py"))
    run_pytest("-k", "one_partition", "--seed", "3", "--journal", str(tmp_path), tests=tests).assert_outcomes(passed=1)
    name = "test_one_partition-seed-3-cluster-0"
    with (tmp_path / f"{name}.journal").open("rb") as file:
        puts = [event for event in Journal.read(file) if isinstance(event, Controlled) and event.name == "put"]
    model, history = load_history(tmp_path / f"{name}.history.jsonl")
    assert model == "kv"
    assert sum(operation.input.op == "put" for operation in history) == len(puts) > 0


def test_warnings_of_the_lab_are_pytest_warnings(run_pytest, tmp_path):
    call = 'reply = self.peers[peer].call("Raft.request_vote"'
    solution = changed_reference(tmp_path / "solution", call, f"with self.mu:\n            {call}")
    result = run_pytest("-k", "initial or test_idle", "--seed", "3", "--solution", str(solution))
    assert (
        result.stdout.str().count("LabWarning: RPC Raft.request_vote is made while holding Raft.mu at raft/raft.py:")
        == 1
    )


def test_a_run_that_was_repeated_because_of_a_busy_machine_says_so(run_pytest, monkeypatch):
    monkeypatch.setattr("tester.plugin.running.judge_fairly", lambda attempt: "the test was run once more")
    result = run_pytest("-k", "test_initial_election", "--seed", "1")
    assert result.ret == 0
    assert "LabWarning: the test was run once more" in result.stdout.str()


def test_the_exit_of_one_script_does_not_hide_that_of_another(run_pytest, tmp_path):
    (tmp_path / "node.py").write_text("import sys\nsys.exit(int(sys.argv[1]))")
    (tmp_path / "test_exits.py").write_text(
        "from tester.clusters.own_cluster import Script\n"
        "def test_exits(own_cluster):\n"
        f"    scripts = [Script('node.py', status, folder={str(tmp_path)!r}) for status in '03']\n"
        "    own_cluster(dict(zip(['node1', 'node2'], scripts))).sleep(1)\n"
    )
    printed = run_pytest(tests=str(tmp_path / "test_exits.py")).stdout.str()
    assert "LabWarning: node1: it exits with status 0" in printed
    assert "LabWarning: node2: it exits with status 3" in printed


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["--seed", "x"], "--seed x is not a number"),
        (["--seed", "-3"], "--seed"),
        (["--runs", "0"], "--runs 0 is not a number of runs"),
        (["--clock", "sundial"], "--clock sundial is not one of virtual, real"),
        (["--servers", "goroutines"], "--servers goroutines is not one of threads, processes"),
        (["--solution", "/nowhere/at/all"], "--solution /nowhere/at/all is not a folder"),
        (["--solution", str(ROOT / "docs")], "none of the packages raft/, kvraft/"),
        (["--schedule", "maybe"], "--schedule maybe is not one of mix, uniform, swarm, pct, none"),
        (["--schedule", "pct", "--clock", "real"], "--schedule pct needs --clock virtual"),
    ],
    ids=lambda value: "-".join(value).replace(str(ROOT), "") if isinstance(value, list) else "",
)
def test_bad_options_are_refused_in_one_line(run_pytest, arguments, expected):
    result = run_pytest(*arguments)
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    assert expected in result.stderr.str()
    assert "Traceback" not in result.stderr.str()


def test_a_solution_that_does_not_import_fails_with_its_line(run_pytest, tmp_path):
    package = tmp_path / "raft"
    package.mkdir()
    (package / "__init__.py").write_text("import os\nfrom raft.missing import Raft\n")
    result = run_pytest("-k", "initial", "--solution", str(tmp_path))
    assert result.ret == 1
    verdict = "it did not start: ModuleNotFoundError: No module named 'raft.missing' at raft/__init__.py:2"
    assert verdict in flattened(result.stdout.str())


def test_wall_time_limits_end_a_run_that_bare_excepts_would_keep(run_pytest, tmp_path):
    package = tmp_path / "raft"
    package.mkdir()
    (package / "__init__.py").write_text(
        f"{REACH}\n"
        "import threading\n"
        "signal = real('signal')\n"
        "class ApplyMsg: pass\n"
        "class Raft:\n"
        "    def __init__(self, peers, me, persister, apply_ch):\n"
        "        self.n = 0\n"
        "        while True:\n"
        "            try:\n"
        "                self.n += 1\n"
        "                threading.Event().wait(1e-6)\n"
        # The server brings the alarm forward, so that it comes neither during the start nor in the scheduler.
        "                if self.n == 3 and signal.getitimer(signal.ITIMER_REAL)[0]:\n"
        "                    signal.raise_signal(signal.SIGALRM)\n"
        "                sum(range(500_000))\n"
        "            except BaseException:\n"
        "                pass\n"
    )
    result = run_pytest("-k", "initial", "--solution", str(tmp_path), "--timeout", "60", own_process=True)
    assert result.ret == 1
    verdict = "the test took more than 60 s of real time; a server was executing raft/__init__.py:"
    assert flattened(verdict) in flattened(result.stdout.str())


def test_the_header_names_the_world(run_pytest):
    result = run_pytest("--collect-only", "--servers", "processes", "--runs", "3")
    result.stdout.fnmatch_lines(["raftlab: --seed *; 3 runs of each graded test; virtual clock, servers as processes"])


def test_no_child_process_is_left_when_pytest_ends(run_pytest, monkeypatch, tmp_path):
    """Children inherit the environment, so a variable in it identifies them."""
    if not Path("/proc/self/environ").exists():
        pytest.skip("needs /proc to see other processes' environments")
    monkeypatch.setenv("RAFTLAB_TEST_MARK", str(tmp_path))

    def marked() -> list[str]:
        found = []
        for entry in Path("/proc").iterdir():
            if entry.name.isdigit() and entry.name != str(os.getpid()):
                with contextlib.suppress(OSError):
                    if f"RAFTLAB_TEST_MARK={tmp_path}".encode() in (entry / "environ").read_bytes():
                        found.append(entry.name)
        return found

    run_pytest("-k", "initial", "--servers", "processes", own_process=True).assert_outcomes(passed=1)
    assert marked() == []


def test_points_are_summed_by_part_and_need_every_run(run_pytest, double_vote):
    passing = run_pytest(*TWO, "--seed", "1", "--runs", "2")
    assert "part 2A, leader election: 15 of 15 points in 2 tests" in passing.stdout.str()
    chosen = "test_initial_election or test_re_election"  # the second fails under seed 1, and passes under seed 2
    failing_one = run_pytest("-k", chosen, "--seed", "1", "--runs", "2", "--solution", str(double_vote), "-n", "2")
    failing_one.assert_outcomes(passed=3, failed=1)
    assert "part 2A, leader election: 10 of 20 points" in failing_one.stdout.str()


@pytest.mark.weekly
@pytest.mark.parametrize("workers", [(), ("-n", "2")])
def test_similar_failures_are_counted_and_only_the_first_is_shown_in_full(run_pytest, double_vote, workers):
    result = run_pytest("-k", "many_elections", "--seed", "1", "--runs", "3", "--solution", str(double_vote), *workers)
    assert result.parseoutcomes()["failed"] == 3
    text = result.stdout.str()
    assert text.count("What happened") == 1
    assert "FAILED" not in text
    result.stdout.fnmatch_lines(
        [
            "test_many_elections: 3 of 3 runs failed, by the same rule",
            "     3 runs: server * voted for * and for * in term * (§5.2: at most one vote per term) at * s",
            "             seeds 1, 2, 3",
            "one report is shown for each kind of failure; *",
        ],
        consecutive=True,
    )


def test_runs_that_fail_before_there_is_a_cluster_are_counted_too(run_pytest, tmp_path):
    own = tmp_path / "test_own.py"
    own.write_text("def test_own(raft_cluster):\n    raft_cluster(servers=0)\n")
    text = run_pytest("--seed", "7", "--runs", "2", tests=str(own)).stdout.str()
    assert "test_own: 2 of 2 runs failed, by the same rule" in text
    assert "seeds 7, 8" in text


def test_a_single_failing_run_is_reported_as_pytest_does(run_pytest, double_vote):
    result = run_pytest("-k", "many_elections", "--seed", "2", "--solution", str(double_vote))
    assert "FAILED" in result.stdout.str()
    assert "one report is shown for each kind" not in result.stdout.str(), "as it is after several failures"


def test_a_part_may_be_named_in_lower_case(run_pytest):
    result = run_pytest("--collect-only", "-q", "-m", "2a and not 2B", tests=str(ROOT / "tests" / "labs"))
    chosen, known = len(graded_tests("2A")), sum(len(graded_tests(part)) for part in PARTS)
    assert f"{chosen}/{known} tests collected ({known - chosen} deselected)" in result.stdout.str()


def test_in_a_folder_without_tests_the_error_says_where_to_run_it(run_pytest):
    result = run_pytest("-m", "2A", tests=None)
    assert f"to run the lab's tests, start pytest in {ROOT}" in result.stdout.str()
