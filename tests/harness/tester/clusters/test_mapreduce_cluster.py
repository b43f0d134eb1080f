"""Part 1: every planted mistake is caught, and a wrong output is described."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from tester.clusters.mapreduce_cluster import PATIENCE, TASK_TIMEOUT, MapReduceCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test, graded_tests
from tester.instructor.samples import mutants
from tester.instructor.samples.planted_changes import ChangedSolution, Replacement
from tester.judge.control_results import RESULT_TYPES
from tester.judge.graded_rules import JOB_ENDS, TASKS_GO_ON, WORKERS_LEAVE
from tester.judge.job_output import ALL_KEYS, KEY_ONCE, OUTPUT_FILES, RIGHT_LINES, ExpectedOutput
from tester.report.compose.evidence import Evidence
from tester.report.compose.report import Report
from tester.trace.journal_reader import read
from tests.harness.audit.failures import witnessed_failures
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant
from tests.harness.verdicts import breaks, golden


def first_failure(solution, tests) -> str:
    """The verdict and the clues of the first run that fails within 20 seeds; "" if none does."""
    for seed in range(1, 21):
        for test in tests:
            with attempt(test, Run(seed, Options(solution=solution))) as made:
                if made.error is not None:
                    assert isinstance(made.error, AssertionError), made.error
                    evidence = Evidence(made.run, made.error, test.name)
                    return "; ".join([str(evidence.verdict), *(clue.text for clue in Report.of(evidence).causes.clues)])
    return ""


@pytest.mark.slow
@pytest.mark.parametrize("name", [each.name for each in mutants.load_all(ROOT / mutants.FOLDER) if each.part == "1A"])
def test_a_mistake_is_caught(tmp_path, name):
    assert first_failure(plant_mutant(name, tmp_path), graded_tests("1A"))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "clue"),
    [
        ("map-files-written-in-place", "had written only half of it"),
        ("one-draft-for-a-task", "had already renamed that file"),
    ],
)
def test_a_clue_names_the_other_worker(tmp_path, name, clue):
    assert clue in first_failure(plant_mutant(name, tmp_path), [graded_test("test_worker_comes_back")])


@pytest.mark.parametrize(
    ("outputs", "rule"),
    [
        ({"out-0": "", "out-1": "b 1\na 2"}, None),
        ({"out-1": "b 1\na 2"}, OUTPUT_FILES),
        ({"out-0": "a 2\n"}, ALL_KEYS),
        ({"out-0": "a 1\nb 1\n"}, RIGHT_LINES),
        ({"out-0": "a 1\n", "out-1": "a 1\nb 1\n"}, KEY_ONCE),
        ({"out-0": "a\t2\n"}, RIGHT_LINES),
        ({"out-0": "", "out-1": "b 1\na 2", "out-4711": "a 2", "out-01": "b"}, None),
        ({"out-2": "a 2\nb 1\n"}, OUTPUT_FILES),
    ],
)
def test_what_is_wrong_with_an_output(outputs, rule):
    found = ExpectedOutput("count", {"in": "a b a"}, 2).fault_in({name: (text, "") for name, text in outputs.items()})
    assert (found and found.rule) == (rule and rule.name)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "before", "after", "verdict"),
    [
        (
            "worker",
            "        while True:",
            "        raise TimeoutError\n        while True:",
            "TimeoutError at mapreduce/",
        ),
        ("coordinator", "reduces: int) -> None:", "n_reduce: int) -> None:\n        reduces = n_reduce", "None"),
    ],
)
def test_the_conventions_of_other_projects_do_not_apply(tmp_path, file, before, after, verdict):
    ChangedSolution("changed", ROOT, "", [Replacement(f"mapreduce/{file}.py", before, after)]).write(tmp_path)
    with attempt(graded_test("test_index"), Run(1, Options(solution=tmp_path))) as made:
        assert verdict in str(made.error)


@pytest.mark.slow
def test_a_report_says_which_job_has_failed(tmp_path):
    solution = plant_mutant("no-inputs-no-reduce-phase", tmp_path)
    with attempt(graded_test("test_word_count"), Run(1, Options(solution=solution))) as made:
        report = Report.of(Evidence(made.run, made.error, "test_word_count"))
    assert report.story.scenario == "the test runs a job with no input files and 3 reduce tasks"
    assert report.facts["stage"] == "in job 2 of the test, with no input files and 3 reduce tasks"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("test", "rule"), [("test_no_task_twice", "workers-pause"), ("test_nobody_leaves_early", None)]
)
def test_a_worker_without_a_pause_fails_one_test_and_is_warned_in_others(tmp_path, test, rule):
    change = Replacement("mapreduce/worker.py", "time.sleep(", "(")
    ChangedSolution("changed", ROOT, "", [change]).write(tmp_path)
    with attempt(graded_test(test), Run(1, Options(solution=tmp_path))) as made:
        assert (made.error and Verdict.of(made.error).rule) == rule
        assert "more than 200 requests in a second" in made.run.warnings[0]


def test_each_task_is_a_bar_on_its_workers_lane():
    with MapReduceCluster(Run(1), {"in": "a b a"}, reduces=1) as cluster:
        cluster.worker(map_takes=2, reduce_takes=1)
        cluster.finish()
    bars = [(bar.lane, bar.topic, round((bar.end - bar.start) / 1e9)) for bar in read(cluster.journal).intervals]
    assert bars == [("w0", "map()", 2), ("w0", "reduce()", 1)]


@pytest.mark.parametrize("calls", [7, [("map",)]], ids=["no list", "no pair"])
def test_a_damaged_record_of_calls_is_the_workers_fault(monkeypatch, calls):
    with MapReduceCluster(Run(1), {"in": "a"}) as cluster:
        worker = cluster.worker()
        cluster.wait_for_job()
        monkeypatch.setattr(cluster, "control", lambda *_: calls)
        with breaks(RESULT_TYPES, worker, call="calls"):
            cluster.calls_of(worker)


@pytest.mark.parametrize("inputs", [{}, {"in": "a"}], ids=["the job ends", "the wait times out"])
def test_a_worker_must_make_the_call_that_the_test_waits_for(inputs):
    with MapReduceCluster(Run(1), inputs) as cluster:
        worker = cluster.worker(map_takes=100)
        with breaks(TASKS_GO_ON, worker):
            cluster.wait_for_call(worker, "reduce")


def test_a_job_that_never_reduces_is_not_told_to_write_empty_files():
    with MapReduceCluster(Run(1), {}) as cluster, breaks(JOB_ENDS, "coordinator"):
        cluster.wait_for_job()


def test_a_job_must_stay_done(tmp_path):
    solution = plant_mutant("timer-queues-a-finished-reduce-task", tmp_path)
    with MapReduceCluster(Run(1, Options(solution=solution)), {}) as cluster:
        cluster.worker()
        cluster.wait_for_job()
        cluster.sleep(TASK_TIMEOUT + 1)
        with breaks(JOB_ENDS):
            cluster.wait_for_job()


def test_the_time_limits_do_not_run_while_the_test_slows_down_a_call():
    with MapReduceCluster(Run(1), {"in": "a"}, reduces=1) as cluster:
        slow_worker = cluster.worker(map_takes=3 * PATIENCE)
        cluster.wait_for_call(slow_worker, "map")
        cluster.worker(reduce_takes=1.5 * PATIENCE)
        cluster.finish()


def test_a_worker_is_not_blamed_for_a_handler_that_never_returns(tmp_path):
    change = Replacement("mapreduce/coordinator.py", "        return True\n", "        threading.Event().wait()\n")
    ChangedSolution("changed", ROOT, "", [change]).write(tmp_path)
    with MapReduceCluster(Run(1, Options(solution=tmp_path)), {}, reduces=1) as cluster:
        cluster.worker()
        with breaks(WORKERS_LEAVE, "coordinator"):
            cluster.finish()


def test_the_verdict_says_that_a_worker_is_paused(tmp_path):
    change = Replacement("mapreduce/coordinator.py", "TASK_TIMEOUT = 10", "TASK_TIMEOUT = 1000")
    ChangedSolution("changed", ROOT, "", [change]).write(tmp_path)
    with witnessed_failures(tmp_path, "test_worker_comes_back", 1) as (failure, _):
        report = failure.report

    golden(report.verdict.text)
