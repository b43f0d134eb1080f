"""The command `tester scenario`: its output, its errors, and the labs in which it runs."""

import shlex
import shutil
import socket
import sys
from pathlib import Path
from unittest import mock

import pytest

from tester.commands.scenario import viewer
from tester.commands.scenario.settings import OFFERED
from tester.commands.scenario.stage import Stage
from tester.judge.progress import APPLIED_IN_TIME
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest, run_tester
from tests.harness.pages import Page, assert_loads_nothing
from tests.harness.solutions import NOT_OF_THE_LAB, changed_reference, plant_mutant
from tests.harness.verdicts import golden

SMALL = "--seconds", "7", "--rate", "20", "--clients", "3", "--nodes", "3"
PAGE = Path(".raftlab/scenarios/leader-churn-1.html")


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def summary_in(printed: str) -> str:
    return printed[printed.index("     fault ") :].rstrip()


@pytest.mark.smoke("tester scenario")
def test_a_run_prints_its_faults_and_a_summary_and_writes_a_page():
    code, printed = run_tester("scenario", "leader-churn", "--fast", *SMALL)

    assert code == 0
    assert printed.startswith("Running part 4B")
    assert "2.0 s  begins: leader" in printed
    golden(summary_in(printed))
    page = PAGE.read_text()
    assert_loads_nothing(page)
    assert Page(page).tags.count("svg") == 5


def test_the_list_has_every_scenario():
    assert [line.split()[0] for line in run_tester("scenario", "--list")[1].splitlines()] == list(OFFERED)


class WallClock:
    """Replaces the module `time`. Each look at the clock takes `step` seconds."""

    def __init__(self, step: float) -> None:
        self.now, self._step = 0.0, step

    def monotonic(self) -> float:
        self.now += self._step
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds


@pytest.mark.slow
@pytest.mark.parametrize(("step", "wall_seconds"), [(0.001, 7), (0.05, 14)], ids=["fast computer", "slow computer"])
def test_a_run_waits_for_the_wall_clock_and_has_the_figures_of_a_fast_run(monkeypatch, step, wall_seconds):
    command = "scenario", "leader-churn", "--report", "run.html", *SMALL
    of_fast_run = summary_in(run_tester(*command, "--fast")[1]).splitlines()
    monkeypatch.setattr(viewer, "time", clock := WallClock(step))

    lines = summary_in(run_tester(*command)[1]).splitlines()

    assert clock.now == pytest.approx(wall_seconds, abs=0.2)
    assert [line for line in lines if "could not keep up" not in line] == of_fast_run
    assert (lines != of_fast_run) is (wall_seconds > 7)


@pytest.mark.slow
def test_a_failure_is_reported_and_drawn_and_its_replay_command_shrinks_it(tmp_path):
    plant_mutant("get-from-own-state", tmp_path / "stale")
    shutil.copytree(ROOT / "tests" / "labs", "lab/tests/labs")
    shutil.copy(ROOT / "tests" / "scenario.py", "lab/tests")
    shutil.copy(ROOT / "pyproject.toml", "lab")

    with mock.patch("tester.commands.scenario.command.material_root", return_value=tmp_path / "lab"):
        code, printed = run_tester("scenario", "partition-leader", "--fast", "--solution", "stale", "--clients", "3")

    assert code == 1
    assert "a get saw an outdated version" in printed
    assert "points" not in printed
    assert "FAILED partition-leader" in Path(".raftlab/scenarios/partition-leader-1.html").read_text()
    [replay] = (line for line in printed.splitlines() if line.startswith("replay   pytest "))
    code, shrunk = run_tester("shrink", *shlex.split(replay)[2:], "--budget", "3runs")
    assert code == 0
    assert "a get of 'k32' wrongly returned NO_KEY" in shrunk  # this outdated state lacks the key altogether
    assert list(Path(".raftlab/shrunk").glob("test_scenario-partition-leader*.json"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("rate", "idle_seconds", "code", "label"),
    [("100", 0, 1, "FAILED"), ("0", 0, 2, "OVERLOADED"), ("101", 0, 2, "OVERLOADED"), ("101", 6, 1, "FAILED")],
    ids=["default load", "no fixed rate", "higher rate", "stuck under a higher rate"],
)
def test_busy_servers_under_a_heavy_load_are_not_blamed_for_a_time_limit(monkeypatch, rate, idle_seconds, code, label):
    def play(stage):
        cluster = stage.cluster
        cluster.spawn(stage._tick)
        stage.load_began = cluster.now
        cluster.one(cluster.command(), 3)
        cluster.sleep(idle_seconds)
        raise APPLIED_IN_TIME.failed("too late")

    monkeypatch.setattr(Stage, "_play", play)

    with mock.patch("tester.plugin.report._keep", return_value=[]):
        result = run_tester("scenario", "leader-churn", "--fast", "--part", "2B", "--nodes", "3", "--rate", rate)

    assert result[0] == code
    assert f" {label}  leader-churn" in result[1]
    assert ("too late" in result[1]) is (label == "FAILED")


@pytest.mark.slow
def test_a_raft_that_never_commits_is_not_called_overloaded(tmp_path):
    advance = "    def _advance_commit_locked(self) -> None:\n"
    changed_reference(tmp_path / "mine", advance, f"{advance}        return\n")
    load = "--part", "2C", "--seconds", "7", "--nodes", "3", "--rate", "0", "--clients", "2", "--disk-ms", "2"

    with mock.patch("tester.plugin.report._keep", return_value=[]):
        code, printed = run_tester("scenario", "leader-churn", "--fast", "--solution", "mine", *load)

    assert (code, " FAILED  leader-churn" in printed) == (1, True), printed


@pytest.mark.slow
def test_a_store_that_hangs_gets_its_figures_and_then_its_code(tmp_path, monkeypatch):
    apply = "    def _apply(self, index: int, op: Op) -> None:\n"
    changed_reference(tmp_path / "mine", apply, f"{apply}        if index > 10: return\n", file="kvraft/rsm.py")
    with Path("mine/kvraft/rsm.py").open("a") as rsm:
        rsm.write("LEADERSHIP_CHECK_INTERVAL = 2\n")  # saves CPU time
    monkeypatch.setattr("tester.report.compose.second_run.RECORDED_EVENTS", 3000)  # less than the wait has

    with mock.patch("tester.plugin.report._keep", return_value=[]):
        code, printed = run_tester("scenario", "leader-churn", "--fast", "--solution", "mine", *SMALL, "--rate", "101")

    assert code == 1
    assert printed.index(" FAILED  leader-churn") < printed.index(str(PAGE)) < printed.index("if index > 10:")


@pytest.mark.slow
def test_a_missed_rate_is_stated_without_advice():
    code, printed = run_tester("scenario", "leader-churn", "--fast", *SMALL, "--rate", "100", "--clients", "1")

    assert code == 0
    golden(" ".join(printed[printed.index("Rate missed") : printed.index("Simulated:")].split()))


@pytest.mark.slow
def test_ctrl_c_prints_the_summary_so_far():
    import pexpect  # the smoke test of this file also runs without the packages for developers

    command = ["-m", "tester", "scenario", "leader-churn", "--seconds", "600", "--rate", "20"]
    environment = {**outside_of_pytest("COLUMNS", "LINES"), "TERM": "xterm"}
    with pexpect.spawn(
        sys.executable, command, env=environment, dimensions=(24, 80), encoding="utf-8", timeout=300
    ) as run:
        run.expect("first answer after")
        run.sendintr()
        run.expect("STOPPED.*operations are linearizable.*the slowest recoveries")
        run.expect(pexpect.EOF)

    assert run.exitstatus == 130
    assert "STOPPED leader-churn" in PAGE.read_text()


@pytest.mark.slow
def test_a_page_that_cannot_be_written_does_not_spoil_the_result():
    Path(".raftlab").write_text("not a folder")

    code, printed = run_tester("scenario", "leader-churn", "--fast", "--part", "2b", *SMALL)

    assert code == 0
    assert f"cannot write {PAGE.parent}" in printed


@pytest.mark.parametrize(
    "options",
    [
        "",
        "mixed",
        "unreliable --seconds 3",
        "unreliable --seconds 601",
        "unreliable --seconds 61 --part 2C",
        "unreliable --part 3A",
        "unreliable --rate -1",
        "unreliable --rate inf",
        "unreliable --nodes 2",
        "unreliable --network-ms 0",
        "unreliable --seed x",
        "unreliable --rate 1500 --seconds 600",
        pytest.param(f"unreliable --seconds {10**400}", id="400 digits"),
        "slow-disk --clock real",
        "unreliable --clock real --fast",
        "unreliable --fast --metrics-port 9100",
        "unreliable --metrics-port 70000",
        "unreliable --report /nowhere/run.html",
    ],
)
def test_bad_input_is_refused_before_anything_starts(options):
    code, printed = run_tester("scenario", *options.split())

    assert code == 2
    golden(printed.rstrip())


def test_a_busy_port_is_refused():
    with socket.create_server(("127.0.0.1", 0)) as busy:
        code, printed = run_tester("scenario", "unreliable", "--metrics-port", str(busy.getsockname()[1]))

    assert code == 2
    assert "Address already in use" in printed


@pytest.mark.slow
def test_a_lab_runs_the_latest_part_that_is_written(tmp_path):
    assert run_tester("new", "lab")[0] == 0
    assert Path("lab/deploy/monitoring/grafana/dashboards/store.json").is_file()

    def scenario(*options):
        return run_tester("scenario", "leader-churn", "--fast", "--solution", "lab", *SMALL, *options)

    def solve(package):
        shutil.copytree(
            ROOT / package, f"lab/{package}", dirs_exist_ok=True, ignore=shutil.ignore_patterns(*NOT_OF_THE_LAB)
        )

    code, printed = scenario()
    assert code == 2
    golden(printed.rstrip())
    solve("raft")
    assert "Running part 2D" in scenario()[1]
    assert "part 4A is not written yet" in scenario("--part", "4B")[1]
    solve("kvraft")
    assert "Running part 4B" in scenario()[1]
    store = Path("lab/kvraft/store.py")
    store.write_text(store.read_text().partition("    def snapshot(")[0])
    code, printed = scenario()
    assert (code, "Running part 4A" in printed) == (0, True)
    assert len(list(PAGE.parent.iterdir())) == 3, "each run keeps its page"
