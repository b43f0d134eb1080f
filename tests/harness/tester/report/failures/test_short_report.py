"""The default report fits one screen, and the whole report has the rest. The causes here are made up."""

from __future__ import annotations

import math
import re
from dataclasses import replace

import pytest

from labrpc.analysis.recording.recording import Origin
from labrpc.base.code_rules import FIGURE_2
from labrpc.base.verdict import ASSERTION, Verdict
from labrpc.wire.races import Access, Race
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.progress import LEADER_IN_TIME
from tester.report.causes.chain import ChainLine, Finding, Link
from tester.report.causes.event_rows import rows_of
from tester.report.causes.find_causes import Causes
from tester.report.clues.clue import Clue
from tester.report.failures.evidence import Evidence
from tester.report.failures.report import Report
from tester.report.failures.report_page import report_page
from tester.report.failures.report_text import report_text
from tester.report.failures.short_report import SCREEN, short_report
from tester.report.timeline import terminal
from tests.harness.solutions import plant_mutant

LINE = ChainLine("raft/raft.py:7", f"self.x = {'long + ' * 30}end", "x = 3")
LINK = Link("2", 0, "Raft.vote", 0, "answers " * 30, (LINE,) * 5)


def report_of(test, seed, solution=None):
    with attempt(graded_test(test), Run(seed, Options(solution=solution))) as made:
        return Report.of(Evidence(made.run, made.error, test, f"pytest {test}"), checks_history=False)


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    return report_of("test_many_elections", 2, plant_mutant("double-vote", tmp_path_factory.mktemp("mutant")))


def texts(report, columns=110, **causes):
    """The short report and the whole one."""
    report = replace(report, causes=Causes(**causes, brief_chain=causes.get("chain", ())))
    return [render(report, place="test.py:1", columns=columns) for render in (short_report, report_text)]


def times(text):
    return re.findall(r"^[ *] +(\d+\.\d{4})  ", text, re.MULTILINE)


@pytest.mark.parametrize("columns", [80, 110])
def test_a_long_chain_fits_one_screen_and_only_the_whole_report_has_whole_statements(report, columns):
    short, whole = texts(report, columns, chain=[LINK] * 4, clues=[Clue("", tuple(range(report.events, 0, -1)))])
    assert sum(max(1, math.ceil(len(line) / columns)) for line in short.splitlines()) <= SCREEN
    assert len(re.findall(r"raft/raft.py:7 .*…  → x = 3\n", short)) == len(re.findall(r" end\b", whole)) == 20
    assert short.count("in Raft.vote\n") == 4
    assert {"0.8708", "0.8712"} <= set(times(short)), "the verdict's events come first"


def test_the_timeline_has_only_the_events_of_the_verdict_and_the_clue_and_the_faults_in_force(report):
    leads = next(row for row in rows_of(report.trace) if row.text == "leads term 1")
    short, whole = texts(report, chain=[LINK._replace(event=leads.order - 1)], clues=[Clue("a guess", (leads.order,))])
    assert times(short) == [f"{leads.at / 1e9:.4f}", f"{report.trace.bands[-1].start / 1e9:.4f}", "0.8708", "0.8712"]
    assert "== disconnected 0, 3, 4 (still in force)" in short
    assert set(times(short)) < set(times(whole))


def test_without_any_code_the_timeline_has_the_last_events_and_still_the_faults_in_force(report):
    short, _ = texts(report)
    assert len(times(short)) > 6
    assert "== disconnected 0, 3, 4" in short


def test_a_verdict_without_events_still_has_a_timeline(report):
    short, _ = texts(replace(report, verdict=ASSERTION.broken("it failed")), chain=[LINK])
    assert "0.8712" in times(short)


@pytest.mark.parametrize(
    ("line", "writes", "used", "is_shown"),
    [(7, False, "log", True), (8, False, "role", False), (8, True, "role", True), (8, True, "log", False)],
)
def test_a_race_is_a_clue_only_if_its_line_is_shown_or_writes_what_is_shown(report, line, writes, used, is_shown):
    unlocked, locked = (
        Access("raft/raft.py", line, "Raft.g", writes),
        Access("raft/raft.py", 7, "Raft.f", True, ("Raft.mu",)),
    )
    short, whole = texts(replace(report, races=[Race("Raft.role", unlocked, locked)]), chain=[LINK], variables={used})
    assert ("data race" in short, "data race" in whole) == (is_shown, True)


@pytest.mark.parametrize(
    ("field", "variables", "shown"),
    [
        ("last_applied", {"last_applied"}, "of the field"),
        ("voted_for", (), "of the field"),
        ("last_applied", (), "of the server"),
    ],
    ids=["in the rows", "explains the verdict", "neither"],
)
def test_one_warning_is_shown_about_a_relevant_field_or_else_about_the_verdicts_server(report, field, variables, shown):
    warnings = [
        Verdict("", "of a safe habit"),
        FIGURE_2.broken("of another server", "5", variable="commit_index"),
        FIGURE_2.broken("of the server", "2", variable="commit_index"),
        FIGURE_2.broken("of the field", "5", variable=field),
    ]
    report = replace(report, warnings=[*map(str, warnings)], last_warnings=warnings)
    short, whole = texts(report, chain=[LINK], variables=variables)
    assert (re.findall("warning: (.*)", short), whole.count("warning: ")) == ([shown], 4)
    assert all(warning.text in report_page(report) for warning in warnings)


def test_the_warnings_of_an_earlier_cluster_name_it_and_are_not_in_the_short_report():
    run = Run(1)
    with RaftCluster(run, 1) as first, RaftCluster(run, 1) as second:
        first.coordinator.warnings.append("early")
        second.coordinator.warnings.append("late")
        short, whole = texts(Report.of(Evidence(run, AssertionError("it failed"), "test")))
    assert re.findall("warning: (.*)", short) == ["late"]
    assert re.findall("warning: (.*)", whole) == ["in cluster 1 of the test: early", "late"]


@pytest.mark.parametrize(("site", "is_shown"), [("raft/raft.py:7", False), ("raft/raft.py:8", True)])
def test_a_finding_that_repeats_the_verdicts_line_is_left_out(report, site, is_shown):
    finding = Finding("a thread waits", (Origin(0, "2", "main", (site,), 0, 0),))
    report = replace(report, verdict=LEADER_IN_TIME.broken("it waits", place="raft/raft.py:7"))
    short, whole = texts(report, findings=[finding])
    assert (finding.text in short, finding.text in whole) == (is_shown, True)


def test_only_the_whole_report_and_the_page_have_the_probe_and_the_hash(report):
    report = replace(report, probe="a made-up request")
    for cut in (report.probe, report.journal_hash):
        assert [cut in text for text in (*texts(report), report_page(report))] == [False, True, True]


def test_without_a_chain_the_report_shows_the_verdicts_events_and_the_threads(report):
    short, whole = texts(replace(report, detail="\n".join(f"thread {number}." for number in range(99))))
    assert times(short)[-2:] == ["0.8708", "0.8712"]
    assert ["thread 0." in short, "thread 50." in short, "thread 98." in short] == [True, False, True]
    assert "thread 50." in whole


def test_a_long_value_is_wrapped_and_not_cut_off(report):
    outcome = ", ".join(f"field{number}={number}" for number in range(20))
    short, _ = texts(report, chain=[LINK._replace(lines=(LINE._replace(outcome=outcome),))])
    assert outcome in " ".join(short.split())


@pytest.mark.parametrize("is_cause", [False, True])
def test_a_finding_that_is_the_cause_replaces_the_clues(report, is_cause):
    short, whole = texts(report, findings=[Finding("a lost field", is_cause=is_cause)], clues=[Clue("a guess", ())])
    assert ("a lost field" in short, "a guess" in short) == (True, not is_cause)
    assert "a lost field" in whole
    assert "a guess" in whole


def test_a_wrong_result_of_a_store_is_shown_in_operations_also_in_those_after_it():
    report = report_of("test_service_storm", 1)
    trace = report.trace
    calls = [call for call in trace.calls if call.host in trace.clerks and call.end]
    early, late = calls[len(calls) // 3], calls[-1]

    def shown(rule):
        verdict = rule.broken("", early.host, events=(early.end_order, late.end_order), returned_ns=early.end)
        return "\n".join(line.plain for line in terminal.lines(trace, width=160, verdict=verdict))

    of_raft = re.compile("appends index|commits index|votes for|starts an election")
    assert of_raft.search(shown(LEADER_IN_TIME))
    assert not of_raft.search(shown(LINEARIZABLE))
    assert all(f"*{call.end / 1e9:8.4f}" in shown(LINEARIZABLE) for call in (early, late))

    verdict = LINEARIZABLE.broken("", late.host, index=1, events=[late.end_order])
    short, whole = texts(replace(report, verdict=verdict))
    assert f"*{late.end / 1e9:8.4f}" in short
    assert len(re.findall(r"c\d+ (?:get|put)\(", short)) == 6
    assert "the logs" not in short + whole
