"""`kvraft scenario`: plans, recordings and verdicts, and runs of a correct cluster and of broken ones."""

from __future__ import annotations

import errno
import io
import json
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from rich.console import Console
from typer.testing import CliRunner

from kvraft.load import Histogram, Recorded, Second
from kvraft.rpc import Err
from kvraft.service.client import Unavailable
from kvraft.service.scenarios import driver
from kvraft.service.scenarios.commands import run_scenario
from kvraft.service.scenarios.display import moment_of
from kvraft.service.scenarios.driver import Options, Run
from kvraft.service.scenarios.faults import FAULTS, Fault, describe
from kvraft.service.scenarios.network import Counts
from kvraft.service.scenarios.nodes import NodeProgram, Nodes, Seen
from kvraft.service.scenarios.recording import Recording
from kvraft.service.scenarios.recovery_promise import held_up_for, promise_of_recovery
from kvraft.service.scenarios.verdict import Checked, check
from labrpc.errors import HarnessError
from tester.cli import app
from tester.load.outcome import Outcome, Promise
from tester.load.plans import SCENARIOS, Step, make_plan
from tester.load.recoveries import Happened, calm_seconds, judge_recoveries
from tester.load.report import report_html
from tester.load.screen import Screen
from tests.harness.kvraft.conftest import ROOT, environment, kvraft, processes_of
from tests.harness.pages import HOSTILE, IN_LIGHT_AND_DARK, Page, assert_loads_nothing
from tests.harness.waiting import eventually

# -------------------------------------------------------------- plans


@pytest.mark.parametrize("name", SCENARIOS)
@pytest.mark.parametrize("reads", ["index", "lease"])
def test_a_plan_is_a_function_of_its_seed_and_fits_into_the_time(name, reads):
    plans = [make_plan(SCENARIOS[name], seed=seed, seconds=60, nodes=5, reads=reads) for seed in (1, 1, 2)]
    assert plans[0] == plans[1] != plans[2]
    for step in plans[0]:
        assert 2 <= step.at < step.at + step.seconds <= 57
        assert describe(step).count("{") == 0
        assert step.target in ("leader", "follower", "node", "minority", "all", "0", "1", "2", "3", "4")
    assert [step.at for step in plans[0]] == sorted(step.at for step in plans[0])


@pytest.mark.parametrize("name", SCENARIOS)
def test_pauses_grow_with_the_election_timeout(name):
    run = Run(SCENARIOS[name], Options(seconds=120, election=(2.0, 4.0)), Path())
    assert max(step.at + step.seconds for step in run.plan) <= 120 - 4 * 3
    quick = make_plan(SCENARIOS[name], seed=1, seconds=120, nodes=5, reads="index")
    assert len(run.plan) < len(quick)


def test_with_leases_clocks_differ_by_less_than_those_allow():
    for name in ("clock-skew", "mixed"):
        for seed in range(20):
            plan = make_plan(SCENARIOS[name], seed=seed, seconds=60, nodes=5, reads="lease")
            rates = [step.strength for step in plan if step.fault == "skew"]
            assert all((1 + rate) / (1 - rate) < 1.05 for rate in rates)
            assert not [step for step in plan if step.fault == "jump"]


def test_mixed_has_every_fault_in_some_plan():
    plans = [make_plan(SCENARIOS["mixed"], seed=seed, seconds=60, nodes=5, reads="index") for seed in range(30)]
    assert {step.fault for plan in plans for step in plan} == set(FAULTS) - {"upgrade"}


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (("nothing",), "no scenario 'nothing'; there are leader-churn, "),
        ((), "name a scenario"),
        (("mixed", "--seconds", "3"), "3 s are too few for a fault of mixed"),
        (("mixed", "--seconds", "inf"), "seconds must be more than 0, not inf"),
        (("mixed", "--seconds", "nan"), "seconds must be more than 0, not nan"),
        (("mixed", "--nodes", "2"), "nodes must be in 3..9, not 2"),
        (("mixed", "--reads", "dirty"), "reads must be one of index, lease, log"),
        (("mixed", "--clients", "0"), "clients must be at least 1"),
        (("mixed", "--election", "1"), "write SHORTEST-LONGEST"),
        (("mixed", "--election", "0.5-0.2"), "less than the longest"),
        (("mixed", "--report", "/nowhere/at/all.html"), "/nowhere/at is not a directory"),
        (("mixed", "--json", str(ROOT)), "is a directory; name a file in it"),
        (("mixed", "--metrics-port", "70000"), "cannot show metrics on port 70000: it is not in 1..65535"),
        (("mixed", "--metrics-port", "-1"), "cannot show metrics on port -1: it is not in 1..65535"),
        (("mixed", "--keep", str(ROOT)), "is not empty; name a new directory"),
    ],
)
def test_misuse_is_told_in_a_line(options, text):
    done = kvraft("scenario", *options)
    assert done.returncode == 2
    assert text in done.stderr
    assert done.stderr.startswith("kvraft: ")
    assert done.stderr.count("\n") == 1


def test_the_list_says_what_each_shows():
    done = kvraft("scenario", "--list")
    assert done.returncode == 0
    assert [line.split()[0] for line in done.stdout.splitlines()] == list(SCENARIOS)


# -------------------------------------------------------------- recordings


def recorded(tmp_path: Path, *operations: tuple[float, float | None], outcome: str = "OK") -> Recording:
    recording = Recording(tmp_path / "history.jsonl")
    for number, (called, returned) in enumerate(operations):
        result = outcome if returned is not None else "UNAVAILABLE"
        at = None if returned is None else 100.0 + returned
        recording.add(Recorded(number, "put", "a", (f"v{number}", number), result, 100.0 + called, at))
    recording.begin(100.0)
    return recording


def test_gaps_and_recoveries_are_read_off_the_answers(tmp_path):
    answers = [(at / 10, at / 10 + 0.005) for at in range(20)]
    answers += [
        (1.95, 3.205),
        (2.5, 3.25),
        (3.3, 3.31),
        (4.0, None),
        *((4 + at / 10, 4.01 + at / 10) for at in range(5)),
    ]
    recording = recorded(tmp_path, *answers)
    assert recording.gap(2.0, 3.0) == pytest.approx(3.205 - 1.905)
    assert recording.gap(0.5, 0.6) == pytest.approx(0.1, abs=0.01)
    assert recording.gap(1.0, 6.0) == pytest.approx(6.0 - 4.41, abs=0.01), "none until the end"
    assert recording.next_answer(2.0) == pytest.approx(1.25), "what was called before does not count"
    assert recording.next_answer(5.0) is None
    assert [(second.done, second.failed) for second in recording.seconds] == [(10, 0), (10, 0), (0, 0), (3, 0), (5, 1)]
    for begin, end, length, count in ((0.0, 2.0, 2, 20), (0.5, 2.5, 1, 10), (4.0, 9.0, 5, 5), (0.2, 0.8, 0, 0)):
        seconds = recording.between(begin, end)
        answered = sum(second.times.count for second in seconds)
        assert (len(seconds), answered) == (length, count), "whole seconds, also those after the last answer"
    recording.close()


def test_recoveries_are_judged_from_when_the_cluster_must_answer(tmp_path):
    recording = recorded(tmp_path, *((at / 10, at / 10 + 0.005) for at in [*range(20), *range(50, 100)]))
    kill = Step(at=2, seconds=1, fault="kill", target="leader")
    flap = Step(at=2, seconds=2.5, fault="flap", target="all", survivable=False)
    alone = [Happened(kill, [0], 2.0, 2.0, 3.0)]
    judge_recoveries(alone, recording, 10.0, 2.0)
    assert alone[0].is_late
    assert alone[0].recovery == alone[0].gap == pytest.approx(3.1)
    judge_recoveries(alone, recording, 10.0, 4.0)
    assert not alone[0].is_late
    both = [Happened(kill, [0], 2.0, 2.0, 3.0), Happened(flap, [0], 2.5, 2.5, 4.5)]
    judge_recoveries(both, recording, 10.0, 1.0)
    assert [each.recovery for each in both] == [pytest.approx(0.505)] * 2, "from the end of both"
    assert not any(each.is_late for each in both)
    never = [Happened(kill, [0], 9.95, 9.95, 9.96)]
    judge_recoveries(never, recording, 10.0, 1.0)
    assert (never[0].recovery, never[0].is_late) == (None, False), "the run ended before it could"
    judge_recoveries(never, recording, 12.0, 1.0)
    assert never[0].is_late
    assert held_up_for(both[0], [(1.0, 1.5), (2.2, 0.1), (3.9, 5.0)], 1.0) == pytest.approx(0.5 + 0.1 + 0.1)
    assert calm_seconds(both, 10.0, 0.5) == [(0.0, 2.0), (5.0, 10.0)]
    recording.close()


def test_an_outage_after_the_last_gets_by_lease_is_in_the_recovery(tmp_path):
    recording = recorded(tmp_path, *((at / 10, at / 10 + 0.005) for at in [*range(24), *range(40, 100)]))
    isolated = Happened(Step(at=2, seconds=3, fault="isolate", target="leader"), [0], 2.0, 2.0, 5.0)
    judge_recoveries([isolated], recording, 10.0, 2.0)
    assert isolated.recovery == pytest.approx(1.7), "and not the 0.1 s until the next get"
    recording.close()


def test_seconds_without_an_answer_count_in_rates_and_charts(tmp_path):
    run = Run(SCENARIOS["leader-churn"], Options(seconds=20), tmp_path)
    run.recording = recorded(tmp_path, *((at / 10, at / 10 + 0.01) for at in range(100)))
    run.nodes = mock.Mock(deaths=[])
    run.progress.happened = [Happened(Step(at=5, seconds=1, fault="kill", target="leader"), [0], 5.0, 5.0, 5.4)]
    outcome = run._judge(Checked("ok", 100, 1, 0.1), *[Promise("", True, "")] * 2, 20.0, Counts({}, []))
    assert outcome.throughput == (90 / 19, 100 / 20), "it was silent for half of the time"
    assert [second[0] for second in outcome.series] == [10] * 10 + [0] * 10
    assert outcome.series[-1][5] == pytest.approx(10.09)


def test_times_count_from_when_an_operation_was_due(tmp_path):
    recording = Recording(tmp_path / "history.jsonl")
    recording.begin(100.0)
    recording.add(Recorded(1, "get", "a", (), ("", 0, "NO_KEY"), 101.0, 101.01, due_at=100.2))
    recording.add(Recorded(1, "get", "a", (), ("", 0, "NO_KEY"), 101.0, 101.01))
    recording.close()
    times = recording.second(1).times
    assert (times.percentile(50), times.largest) == (pytest.approx(0.01, rel=0.01), pytest.approx(0.81))
    assert recording.next_answer(100.5 - 100) == pytest.approx(0.51), "nobody was asked before"


def test_what_is_shown_of_a_silent_cluster_is_silence(tmp_path, monkeypatch):
    run = Run(SCENARIOS["leader-churn"], Options(seconds=60), tmp_path)
    run.recording = recorded(tmp_path, *((at / 10, at / 10 + 0.01) for at in range(50)))
    run.nodes, run.network = mock.Mock(seen=[]), mock.Mock(faults={})
    run.progress.phase = "running"
    for elapsed, rate in ((4.9, 10), (6.8, 5), (9.0, 0)):
        run.progress.began_at = time.monotonic() - elapsed
        monkeypatch.setattr(driver.Progress, "elapsed", elapsed)
        console = Console(file=io.StringIO(), width=140)
        Screen(console).show(moment_of(run))
        assert f" {rate} op/s" in console.file.getvalue()


@pytest.mark.parametrize(
    ("answer", "kept", "detail"),
    [
        (("v0", 1, Err.OK), True, "the latest of 1 keys are there"),
        (("", 0, Err.NO_KEY), False, "a: version 1 was acknowledged, version 0 is there"),
        (("else", 1, Err.OK), False, "a: version 1 is 'else', and 'v0' was acknowledged"),
        (Unavailable("no answer in time"), None, "a cannot be read: no answer in time"),
    ],
    ids=["there", "gone", "another", "unread"],
)
def test_a_write_is_lost_if_it_was_looked_for_and_is_gone(tmp_path, monkeypatch, answer, kept, detail):
    run = Run(SCENARIOS["leader-churn"], Options(seconds=20), tmp_path)
    run.recording, run.nodes = recorded(tmp_path, (0.1, 0.2)), mock.Mock()
    client = mock.MagicMock()
    client.__enter__.return_value.get_later.return_value.result.side_effect = [answer]
    monkeypatch.setattr(driver, "Client", lambda *arguments, **options: client)
    promise = run._read_all(lambda: None)
    assert (promise.kept, promise.detail) == (kept, detail)


@pytest.mark.slow
def test_how_far_nodes_have_caught_up_is_told_as_it_was_decided(tmp_path, monkeypatch):
    monkeypatch.setattr(driver, "SETTLE_SECONDS", 0.1)
    run = Run(SCENARIOS["leader-churn"], Options(seconds=20), tmp_path)
    run.network, run.nodes = mock.Mock(), mock.MagicMock(seen=[Seen(applied=7), Seen(applied=5)])
    run.nodes.have_caught_up.return_value = False
    settled = run._settle(lambda: None)
    assert (settled.kept, settled.detail) == (False, "not within 0.1 s: node 0 at 7, node 1 at 5")
    run.nodes.have_caught_up.side_effect = [True, False]
    assert run._settle(lambda: None).kept, "a node that is silent afterwards had caught up"


def test_a_recovery_that_nobody_saw_is_none_in_time():
    kill = Step(at=2, seconds=1, fault="kill", target="leader")
    seen, unseen = Happened(kill, [0], 2.0, 2.0, 3.0, 0.4, 0.3), Happened(kill, [0], 9.0, 9.0, 9.9, 1.0)
    late = Happened(kill, [0], 4.0, 4.0, 5.0, 3.0, 3.0, is_late=True)

    def kept(*happened: Happened, was_stopped: bool = False, answered: int = 9, held_up: Any = ()) -> bool | None:
        return promise_of_recovery(
            happened, held_up, limit=2.0, timeouts=10, answered=answered, was_stopped=was_stopped
        ).kept

    assert kept(seen) is True
    assert kept(seen, late, unseen) is False
    assert kept(seen, answered=0) is False
    assert kept(seen, late, held_up=[(4.0, 1.0)]) is None
    assert kept(seen, unseen) is None, "it had its time, and nothing was answered"
    assert kept(seen, unseen, was_stopped=True) is True, "who stops a run does not wait for the last one"
    assert kept(unseen, was_stopped=True) is None
    assert kept(was_stopped=True) is None, "there was no fault"


def history(tmp_path: Path, *, is_stale: bool = False, keys: int = 20) -> Path:
    """Puts, some lost or MAYBE, and gets, one after the other. The last get of key 7 can return an old value."""
    recording = Recording(tmp_path / "history.jsonl")
    recording.begin(0.5)
    at = 0.0
    for round_ in range(10):
        for key in range(keys):
            name, at = f"key-{key}", at + 1.0
            value = f"{round_}-{key}"
            lost = (round_, key) in {(4, 3), (5, 5)}
            maybe = (round_, key) == (3, 11)
            outcome = "UNAVAILABLE" if lost else "MAYBE" if maybe else "OK"
            recording.add(
                Recorded(1000 * round_ + key, "put", name, (value, round_), outcome, at, None if lost else at + 0.5)
            )
            seen = (value, round_ + 1) if not (is_stale and (round_, key) == (9, 7)) else ("8-7", 9)
            recording.add(Recorded(99_999, "get", name, (), (*seen, "OK"), at + 0.6, at + 0.7))
    recording.add(Recorded(1, "put", "key-1", ("x", 0), "REFUSED", at, at + 1))
    recording.close()
    assert recording.outcomes["REFUSED"] == 1
    return recording.path


@pytest.mark.parametrize("slice_bytes", [1 << 20, 2_000], ids=["whole", "in slices"])
def test_histories_are_decided_key_by_key(tmp_path, slice_bytes):
    path = history(tmp_path)
    told: list[tuple[int, int]] = []
    checked = check(path, slice_bytes=slice_bytes, on_slice=lambda *each: told.append(each))
    assert (checked.result, checked.operations, checked.keys) == ("ok", 400, 20)
    assert told[-1][0] == told[-1][1]
    assert (len(told) > 5) == (slice_bytes == 2_000)
    path = history(tmp_path, is_stale=True)
    checked = check(path, slice_bytes=slice_bytes)
    assert (checked.result, checked.key) == ("illegal", "key-7")
    assert "version 9" in checked.explanation or "'8-7'" in checked.explanation
    assert checked.history.read_text().count("\n") == 21
    assert_loads_nothing(checked.page.read_text())
    assert not list(tmp_path.glob("slices-*"))


@pytest.mark.parametrize("is_stale", [False, True])
def test_the_tester_reads_what_is_recorded(tmp_path, is_stale):
    path = history(tmp_path, is_stale=is_stale)
    done = CliRunner().invoke(app, ["check-history", str(path), "--json"])
    assert done.exit_code == is_stale, done.stderr
    assert json.loads(done.stdout)["model"] == "kv"


def test_a_history_that_cannot_be_checked_is_undecided(tmp_path, monkeypatch):
    (tmp_path / "damaged").write_text('{}\n{"client": 1}\n')
    found = [check(tmp_path / "nowhere"), check(tmp_path / "damaged")]
    full = OSError(errno.ENOSPC, "No space left on device")
    monkeypatch.setattr("tempfile.TemporaryDirectory", mock.Mock(side_effect=full))
    found.append(check(history(tmp_path)))
    assert [each.result for each in found] == ["unknown"] * 3
    assert all("cannot be checked: " in each.explanation for each in found)


# -------------------------------------------------------------- the page


def outcome(**changes: Any) -> Outcome:
    times = Histogram()
    times.add(0.01, 500)
    recording_of = [(100, 0, 0.001, 0.01, 0.02, 0.1)] * 5 + [(0, 3, 0.0, 0.0, 0.0, 1.0)] * 2
    kill = Happened(Step(at=5, seconds=2, fault="kill", target="leader"), [1], 5.0, 5.0, 7.0, 2.0, None, False, True)
    kill.text = describe(kill.step, kill.targets)
    values: dict[str, Any] = {
        "settings": {**vars(Options()), "scenario": "leader-churn"},
        "shows": "What it shows.",
        "promises": [Promise("linearizable", True, "10 operations"), Promise("recovered in time", False, "never")],
        "happened": [kill],
        "seconds": 7.0,
        "operations": 500,
        "outcomes": {"OK": 500, "UNAVAILABLE": 6},
        "throughput": (100.0, 70.0),
        "times": times,
        "series": recording_of,
        "roles": [(-1.0, 0, "follower", 1), (-1.0, 1, "leader", 1), (5.0, 1, "down", 0), (6.0, 0, "leader", 2)],
    }
    return Outcome(**{**values, **changes})


def test_the_closing_figures_include_the_faults_and_add_up(tmp_path):
    recording = Recording(tmp_path / "history.jsonl")
    recording.add(Recorded(0, "put", "k", ("made", 0), "OK", 9.0, 9.1))  # before the run
    recording.begin(10.0)
    for number, (ended_as, took) in enumerate([("OK", 0.01), ("VERSION", 2.0), ("REFUSED", 0.01), ("UNAVAILABLE", 5)]):
        recording.add(Recorded(number, "put", "k", ("v", 1), ended_as, 10.5, 10.5 + took))
    recording.add(Recorded(0, "get", "k", (), ("v", 2, "OK"), 20.0, 20.1), "last read", is_counted=False)
    recording.close()
    run = Run(SCENARIOS["leader-churn"], Options(seconds=20), tmp_path)
    run.recording, run.nodes = recording, mock.MagicMock()
    run.progress.happened.append(outcome().happened[0])
    run.progress.happened[0].began = 1.0
    held = Promise("", True, "")

    told = run._judge(Checked("ok", 5, 1, 0.0), held, held, 20.0, Counts({}, []))

    assert told.as_json()["whole_run"]["p99"] == pytest.approx(2.0, rel=0.05)
    assert told.as_json()["outside_faults"]["p99"] == pytest.approx(0.01, rel=0.05)
    assert [count for _, count in told.figures()[2:]] == ["4", "1", "1", "1", "1", "5", "3", "2"]
    assert recording.path.read_text().count("\n") == 1 + 5


def test_the_page_says_the_verdict_first_and_loads_nothing():
    text = report_html(outcome())
    assert_loads_nothing(text)
    page = Page(text)
    texts = [each.strip() for each in page.texts if each.strip()]
    first = next(number for number, each in enumerate(texts) if each.startswith("Broken"))
    assert first < texts.index("Over time") < texts.index("Faults") < texts.index("Numbers")
    assert "SIGKILL to the leader (1)" in texts
    assert page.tags.count("svg") == 5, "roles, answers, times, availability, what failed"
    assert page.tags.count("script") == 0
    held = report_html(outcome(promises=[Promise("linearizable", True, "all")], series=[(100, 0, 0.1, 0.1, 0.1, 0.1)]))
    assert "Held: leader-churn" in held
    assert Page(held).tags.count("svg") == 4


def test_the_middle_of_an_axis_is_half_of_its_top():
    page = Page(report_html(outcome(series=[(4000, 0, 0.001, 0.004, 0.02, 0.15)])))
    assert {"2,500", "5,000", "2.5", "5", "0.1", "0.2"} <= set(page.texts)


@pytest.mark.parametrize("name", HOSTILE)
def test_texts_on_the_page_stay_texts(name):
    text = report_html(outcome(promises=[Promise("linearizable", False, HOSTILE[name].replace("\ud800", "?"))]))
    assert "<script" not in text
    assert "alert(1)" not in "".join(Page(text).tags)


@pytest.mark.weekly
@IN_LIGHT_AND_DARK
def test_the_page_fits_a_phone(open_in_browser, tmp_path):
    path = tmp_path / "run.html"
    path.write_text(report_html(outcome(history=Path("/a-long-path" * 20))))
    page = open_in_browser(path)
    page.set_viewport_size({"width": 380, "height": 800})
    assert page.evaluate("document.documentElement.scrollWidth") == 380
    assert "Broken" in page.inner_text("h1")


def test_an_outcome_is_json_and_only_kept_promises_hold():
    told = json.loads(json.dumps(outcome().as_json()))
    assert told["held"] is False
    assert told["faults"][0]["recovery"] is None
    for kept, held, word in ((True, True, "Held"), (False, False, "Broken"), (None, False, "Undecided")):
        each = outcome(promises=[Promise("linearizable", kept, "")])
        assert (each.held, each.broken) == (held, kept is False)
        assert f"{word}: leader-churn" in report_html(each)


# -------------------------------------------------------------- runs

QUICK = ("--nodes", "3", "--clients", "8", "--election", "0.4-0.8")


@pytest.mark.smoke("kvraft scenario")
def test_a_sound_cluster_holds_and_leaves_nothing_behind(tmp_path):
    done = subprocess.run(
        [
            sys.executable,
            "-m",
            "kvraft",
            "scenario",
            "leader-churn",
            "--seconds",
            "8",
            "--rate",
            "200",
            *QUICK,
            "--json",
            "-",
            "--report",
            str(tmp_path / "run.html"),
        ],
        capture_output=True,
        text=True,
        timeout=600,
        env={**environment(), "TMPDIR": str(tmp_path)},
        cwd=ROOT,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    told = json.loads(done.stdout)
    assert told["held"]
    assert told["operations"] > 500
    assert told["backlog"]["due"] == pytest.approx(8 * 200, rel=0.01)
    assert [fault["fault"] for fault in told["faults"]] == ["kill"]
    assert told["faults"][0]["recovery"] is not None
    assert len({term for _, _, role, term in told["roles"] if role == "leader"}) > 1, "another one took over"
    assert "HELD: every property held" in done.stderr
    assert "\x1b" not in done.stderr
    assert_loads_nothing((tmp_path / "run.html").read_text())
    assert [path.name for path in tmp_path.iterdir()] == ["run.html"]
    assert not processes_of(tmp_path)


@pytest.mark.weekly
@pytest.mark.parametrize(
    ("mistake", "broken"), [("forgets", {"linearizable", "no acknowledged write lost"}), ("stale", {"linearizable"})]
)
def test_a_broken_store_is_found_out(tmp_path, monkeypatch, mistake, broken, capsys):
    monkeypatch.setenv("BROKEN_NODE", mistake)
    monkeypatch.setenv("PYTHONPATH", str(ROOT), prepend=os.pathsep)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    options = Options(
        nodes=3,
        seconds=8,
        clients=8,
        rate=120,
        keys=8,
        election=(0.4, 0.8),
        module="tests.harness.kvraft.service.scenarios.broken_node",
    )
    outcome = run_scenario("partition-leader", options)
    found = {promise.name for promise in outcome.promises if not promise.kept}
    assert "linearizable" in found
    assert broken <= found
    assert not outcome.held
    said = capsys.readouterr().err
    assert "BROKEN: linearizable" in said
    assert f"data, logs and history.jsonl are in {outcome.folder}" in said
    assert (outcome.folder / "culprit.jsonl").exists()
    assert (outcome.folder / "node-0").is_dir()
    assert not processes_of(tmp_path)


def start_a_run(tmp_path: Path, until: str = "begins: SIGKILL") -> subprocess.Popen[str]:
    process = subprocess.Popen(
        [sys.executable, "-m", "kvraft", "scenario", "kill-minority", "--seconds", "60", "--rate", "30", *QUICK],
        stderr=subprocess.PIPE,
        text=True,
        env={**environment(), "TMPDIR": str(tmp_path)},
        cwd=ROOT,
    )
    while until not in (line := process.stderr.readline()):
        assert line, "it has ended"
    assert len(processes_of(tmp_path)) >= 3
    return process


@pytest.mark.weekly
def test_a_run_that_is_ended_early_gives_the_verdict_of_what_ran(tmp_path):
    process = start_a_run(tmp_path, "is over: SIGKILL")
    while "begins: SIGKILL" not in (line := process.stderr.readline()):  # operations are answered until then
        assert line, "it has ended"
    process.send_signal(signal.SIGTERM)  # Ctrl-C has the same handler
    said = process.stderr.read()
    assert process.wait(60) == 0, said
    process.stderr.close()
    assert "HELD" in said
    assert list(tmp_path.iterdir()) == []
    assert not processes_of(tmp_path)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere nodes that are stopped stay")
def test_a_run_that_is_killed_leaves_nothing_behind_either(tmp_path):
    process = start_a_run(tmp_path)
    process.kill()
    process.wait()
    process.stderr.close()
    eventually(lambda: not processes_of(tmp_path), 20)
    eventually(lambda: not any(tmp_path.iterdir()), 20)


@pytest.mark.weekly
def test_nodes_in_every_kind_of_trouble_come_back(tmp_path, monkeypatch):
    """A plan with every fault once, one soon after the other."""
    plan = [
        Step(
            at=1.0 + number * 0.25, seconds=0.2, fault=fault, target="node", strength=0.1, draw=number, survivable=False
        )
        for number, fault in enumerate(FAULTS)
    ]
    options = Options(nodes=3, seconds=100, clients=4, rate=100, election=(0.4, 0.8))
    run = Run(SCENARIOS["mixed"], options, tmp_path)
    run.plan = plan
    monkeypatch.setenv("PYTHONPATH", str(ROOT), prepend=os.pathsep)

    def stop_at_an_answer_after_the_faults():  # a change of members takes as long as the machine needs
        happened = run.progress.happened
        is_over = len(happened) == len(plan) and all(each.ended for each in happened)
        if is_over and run.recording.next_answer(max(each.ended for each in happened)) is not None:
            run.stop.set()

    outcome = run.run(stop_at_an_answer_after_the_faults)
    assert outcome.held, outcome.promises
    assert {each.step.fault for each in outcome.happened} == set(FAULTS)
    assert not [note for note in outcome.notes if "failed" in note]
    assert not processes_of(tmp_path)


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere nobody can keep a port for a node")
def test_the_proxy_is_given_no_port_of_a_node(tmp_path, monkeypatch):
    def open_the_proxy(listen: list[str], **options: Any) -> None:
        for address in listen:
            with socket.socket() as probe, pytest.raises(OSError, match="in use"):
                probe.bind(("127.0.0.1", int(address.rpartition(":")[2])))
        raise HarnessError(f"{len(listen)} are taken")

    monkeypatch.setattr(driver, "Network", open_the_proxy)
    with pytest.raises(HarnessError, match="5 are taken"):
        Run(SCENARIOS["leader-churn"], Options(seconds=20), tmp_path).run()


def drive(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, load: Any, undoing: float = 0.0) -> Run:
    """A run with the load `load`, one fault and no nodes. It is ended soon after the fault has begun."""

    def kill(*arguments: Any) -> Iterator[float]:
        threading.Timer(0.2, run.stop.set).start()
        try:
            yield 60.0
        finally:
            time.sleep(undoing)

    monkeypatch.setattr(driver, "run_load", load)
    monkeypatch.setattr(driver, "Probes", mock.Mock())
    monkeypatch.setitem(FAULTS, "kill", Fault("a kill", kill))
    run = Run(SCENARIOS["leader-churn"], Options(seconds=60), tmp_path)
    run.plan = [Step(at=0.0, seconds=60, fault="kill", target="0")]
    run.recording, run.nodes = mock.Mock(), mock.MagicMock(**{"are_starting.return_value": False})
    run._drive(lambda: None)
    return run


def a_second() -> Second:
    return Second(second=0, began_at=time.monotonic(), done=0, errors=0, p50=0.0, p99=0.0, largest=0.0)


def test_a_run_that_is_ended_while_its_history_is_checked_has_its_verdict(tmp_path, monkeypatch):
    def end_the_run(history: Path, **others: Any) -> Checked:
        signal.getsignal(signal.SIGTERM)(signal.SIGTERM, None)
        network.close.assert_not_called()  # without the proxy its folder would outlive a SIGKILL
        return Checked("ok", 0, 0, 0.0)

    network = mock.Mock(**{"counts.return_value": Counts({}, [])})
    monkeypatch.setattr(driver, "Network", lambda *arguments, **options: network)
    monkeypatch.setattr(driver, "Nodes", mock.MagicMock(**{"return_value.deaths": []}))
    monkeypatch.setattr(driver, "Client", mock.MagicMock())
    monkeypatch.setattr(driver, "check", end_the_run)
    run = Run(SCENARIOS["leader-churn"], Options(seconds=20), tmp_path)
    monkeypatch.setattr(run, "_drive", lambda tick: setattr(run, "_until", 20.0))
    outcome = run.run()
    assert outcome.promises[0].kept
    assert run.stop.is_set()
    assert not outcome.was_stopped, "all of it ran"


def test_no_node_is_taken_away_while_another_is_not_back(tmp_path):
    run = Run(SCENARIOS["kill-minority"], Options(seconds=20), tmp_path)
    run.nodes = Nodes(tmp_path, ["a:1", "b:1"], mock.Mock(dial=[{}, {}]), NodeProgram(module="this"))
    run._over.set()  # otherwise it would wait
    for state, count in (("starting", 0), ("up", 1)):
        run.nodes.seen[1].state = state
        run._run_step(Step(at=0.0, seconds=0.0, fault="kill", target="0"))
        assert len(run.progress.happened) == count
    run.nodes.close()


@pytest.mark.slow
def test_the_load_of_a_run_that_is_ended_early_ends_there_and_not_when_all_is_undone(tmp_path, monkeypatch):
    def load(*arguments: Any, on_second: Any, stop: threading.Event, **others: Any) -> None:
        on_second(a_second())
        stop.wait()

    run = drive(tmp_path, monkeypatch, load, undoing=1.0)
    assert run.progress.happened[0].ended - run._until >= 1.0


@pytest.mark.slow
def test_there_are_faults_however_long_it_takes_to_make_the_keys(tmp_path, monkeypatch):
    def load(*arguments: Any, on_second: Any, stop: threading.Event, **others: Any) -> None:
        time.sleep(0.3)
        on_second(a_second())
        stop.wait()

    monkeypatch.setattr(driver, "START_SECONDS", 0.1)
    assert drive(tmp_path, monkeypatch, load).progress.happened


@pytest.mark.slow
def test_a_load_that_fails_while_it_is_stopped_has_no_verdict(tmp_path, monkeypatch):
    """Operations that it did not record may have been done, so the history is incomplete."""

    def load(*arguments: Any, on_second: Any, stop: threading.Event, **others: Any) -> None:
        on_second(a_second())
        stop.wait()
        raise OSError("no space left")

    with pytest.raises(HarnessError, match="the load failed: no space left"):
        drive(tmp_path, monkeypatch, load)
