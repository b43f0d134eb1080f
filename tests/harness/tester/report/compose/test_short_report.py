"""The default report has what bears on the verdict, and the whole report has the rest. The causes here are made up."""

from __future__ import annotations

import io
import re
from dataclasses import replace

import pytest
from msgspec import structs
from rich.cells import cell_len

from labrpc.analysis.recording.recording import Origin
from labrpc.base.code_rules import FIGURE_2
from labrpc.base.verdict import ASSERTION, Verdict
from labrpc.wire.races import Access, Race
from tester.base.terminal_encoding import replace_what_cannot_be_shown
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Options, Run
from tester.engine.attempt import attempt
from tester.engine.graded import graded_test
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.progress import LEADER_IN_TIME
from tester.report.case import Case
from tester.report.causes.chain import ChainLine, Finding, Link
from tester.report.causes.find_causes import Causes
from tester.report.causes.influence import Influence
from tester.report.clues.clue import Clue
from tester.report.compose.evidence import Evidence
from tester.report.compose.log_lines import ESCAPES
from tester.report.compose.remarks import relevant_remarks, remarked_events
from tester.report.compose.report import Report
from tester.report.compose.report_page import report_page
from tester.report.compose.report_text import report_text
from tester.report.compose.short_report import short_report
from tester.report.drawings.pictures.choice import picture_of
from tester.report.story.events import Kind
from tester.report.story.selection import story_of
from tests.harness.report_reading import code_section, flattened
from tests.harness.solutions import plant_mutant
from tests.harness.tester.report.story.made_up_runs import told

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
    made_up = Causes(**causes, brief_chain=causes.get("chain", ()))
    remarks = relevant_remarks(report.verdict, made_up, report.races, report.last_warnings)
    story = story_of(Case(report.trace, report.verdict), made_up, remarked_events(remarks))
    report = replace(report, causes=made_up, remarks=remarks, story=story)
    return [render(report, place="test.py:1", columns=columns) for render in (short_report, report_text)]


def times(text):
    return re.findall(r"^ {0,3}(\d+\.\d{3}) ", text, re.MULTILINE)


@pytest.mark.slow
@pytest.mark.parametrize("columns", [80, 110])
def test_a_report_of_seven_servers_and_a_long_chain_fits_the_width_and_cuts_no_statement(report, columns):
    assert len(report.trace.servers) == 7
    chain = [LINK._replace(site=f"raft.py:{line}") for line in range(1, 5)]  # equal calls would be folded
    for text in texts(report, columns, chain=chain, clues=[Clue("a guess " * 30, tuple(range(report.events)))]):
        assert max(map(cell_len, text.splitlines())) <= columns
        assert flattened(code_section(text).replace("└", "")).count(f"7 {LINE.text} x = 3") == 20
        assert re.findall(r"(?m)^\[(\d)\] server 2: vote\(\)", text) == ["1", "2", "3", "4"]
        assert "0.871" in times(text)


@pytest.mark.slow
def test_colours_only_add_to_the_text(report):
    report = replace(report, causes=Causes(chain=[LINK], brief_chain=[LINK]))
    plain, coloured = (short_report(report, place="", columns=80, colour=colour) for colour in (False, True))
    assert ("\x1b" in plain, "\x1b" in coloured) == (False, True)
    assert ESCAPES.sub("", coloured) == plain


@pytest.mark.parametrize("columns", range(60, 100, 3))
def test_without_unicode_the_box_and_the_lanes_keep_their_columns(report, columns):
    replace_what_cannot_be_shown()
    verdict = structs.replace(report.verdict, text=f"{report.verdict.text} – '12…89' (§5.4) and '34…67' " * 3)
    lines = short_report(replace(report, verdict=verdict), place="", columns=columns).splitlines()
    drawn = [line for line in lines if set("│┃╏►") & set(line)]
    assert len(drawn) > 5
    for line in drawn:
        plain = line.encode("ascii", "raftlab.similar").decode()
        assert all(plain[place] in "|#!>" for place, shape in enumerate(line) if shape in "│┃╏►"), plain


def test_the_box_does_not_depend_on_the_encoding_of_stdout(report, monkeypatch):
    usual = short_report(report, place="", columns=80)
    monkeypatch.setattr("sys.stdout", io.TextIOWrapper(io.BytesIO(), encoding="ascii"))
    assert short_report(report, place="", columns=80) == usual


@pytest.mark.slow
def test_the_story_has_the_events_of_the_verdict_and_the_clue_and_none_of_the_others(report):
    leads = next(span for span in report.trace.roles if span.role == "L")
    without, _ = texts(report)
    short, whole = texts(report, clues=[Clue("a guess", (leads.order,))])
    at = f"{leads.start / 1e9:.3f}"
    assert (at in times(without), at in times(short)) == (False, True)
    assert times(short)[-1] == "0.871"
    assert times(short) == times(whole)


def test_without_any_code_the_story_still_has_both_votes(report):
    assert [line for line in told(report.story) if "2>" in line] == [
        "2>1 yes, term 2 (sent)",
        "x 2>6 yes, term 2 (sent)",
    ]


def test_a_verdict_without_events_still_has_a_story(report):
    short, _ = texts(replace(report, verdict=ASSERTION.broken("it failed")), chain=[LINK])
    assert "0.871" in times(short)


def test_the_box_clips_a_huge_line_and_only_the_whole_report_has_all_of_it(report):
    report = replace(report, verdict=ASSERTION.broken("x" * 50_000), more=["y" * 50_000])
    short, whole = texts(report)
    assert len(short) < 20_000
    assert ("x" * 50_000 in whole, "y" * 50_000 in whole) == (True, True)


@pytest.mark.parametrize(
    ("line", "writes", "used", "is_shown"),
    [(7, False, "log", True), (8, False, "role", False), (8, True, "role", True), (8, True, "log", False)],
)
def test_a_race_is_a_clue_only_if_its_line_is_shown_or_writes_what_is_shown(report, line, writes, used, is_shown):
    unlocked, locked = (
        Access("raft/raft.py", line, "Raft.g", writes),
        Access("raft/raft.py", 7, "Raft.f", True, ("Raft.mu",)),
    )
    link = LINK._replace(lines=(LINE._replace(text=f"if self.{used}:"),))
    report = replace(report, races=[Race("Raft.role", unlocked, locked, host="2")])
    short, whole = texts(report, chain=[link], influences=[Influence("2", frozenset({unlocked.site}))])
    assert ("data race" in short, "data race" in whole) == (is_shown, True)


@pytest.mark.slow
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
    assert (re.findall("warning: (.*?) *│", short), whole.count("warning: ")) == ([shown], 4)
    assert all(warning.text in report_page(report) for warning in warnings)


@pytest.mark.parametrize(("events_earlier", "shown"), [(1, ["it is late; hurry"]), (0, [])])
def test_the_box_omits_a_warnings_points_and_a_warning_about_the_verdicts_own_event(report, events_earlier, shown):
    text = f"it is late; hurry; detected at 0.5 s; rule {FIGURE_2.name} costs points from part 2C on"
    warning = FIGURE_2.broken(text, "2", events=[report.verdict.blamed_event - events_earlier])

    short, whole = texts(replace(report, warnings=[text], last_warnings=[warning]))

    assert re.findall("warning: (.*?) *│", short) == shown
    assert ("1 warning: add -v" in short) == (not shown)
    assert text in whole


@pytest.mark.slow
def test_the_warnings_of_an_earlier_cluster_name_it_and_are_not_in_the_short_report():
    run = Run(1)
    with RaftCluster(run, 1) as first, RaftCluster(run, 1) as second:
        first.coordinator.warnings.append("early")
        second.coordinator.warnings.append("late")
        short, whole = texts(Report.of(Evidence(run, AssertionError("it failed"), "test")))
    assert re.findall("warning: (.*?) *│", short) == ["late"]
    assert re.findall("warning: (.*)", whole) == ["in cluster 1 of the test: early", "late"]


@pytest.mark.parametrize(("site", "is_shown"), [("raft/raft.py:7", False), ("raft/raft.py:8", True)])
def test_a_finding_that_repeats_the_verdicts_line_is_left_out(report, site, is_shown):
    finding = Finding("a thread waits", (Origin(0, "2", "main", (site,), 0, 0),))
    report = replace(report, verdict=LEADER_IN_TIME.broken("it waits", place="raft/raft.py:7"))
    short, whole = texts(report, findings=[finding])
    assert (finding.text in short, finding.text in whole) == (is_shown, True)


@pytest.mark.slow
def test_only_the_whole_report_and_the_page_have_the_probe_and_the_hash(report):
    report = replace(report, verdict=structs.replace(report.verdict, facts={"probe": "a made-up request"}))
    for cut in (report.probe, report.journal_hash):
        assert [cut in text for text in (*texts(report), report_page(report))] == [False, True, True]


def test_without_a_chain_the_report_shows_the_verdicts_events_and_the_threads(report):
    short, whole = texts(replace(report, detail="\n".join(f"thread {number}." for number in range(99))))
    assert times(short)[-1] == "0.871"
    assert ["thread 0." in short, "thread 50." in short, "thread 98." in short] == [True, False, True]
    assert "thread 50." in whole


def test_a_long_value_is_wrapped_and_not_cut_off(report):
    outcome = ", ".join(f"field{number}={number}" for number in range(20))
    short, _ = texts(report, chain=[LINK._replace(lines=(LINE._replace(outcome=outcome),))])
    assert outcome in " ".join(short.split())


def test_a_clue_stands_in_the_box_and_a_finding_below_it(report):
    short, _ = texts(report, findings=[Finding("a thread waits")], clues=[Clue("a guess", ())])
    assert re.findall(r"(?m)^(│ |)(clue|found): ", short) == [("│ ", "clue"), ("", "found")]


@pytest.mark.slow
def test_a_wrong_result_of_a_store_is_shown_in_operations_also_in_those_after_it():
    report = report_of("test_service_storm", 1)
    trace = report.trace
    calls = [call for call in trace.calls if call.host in trace.clerks and call.end]
    early, late = calls[len(calls) // 3], calls[-1]

    verdict = LINEARIZABLE.broken("", early.host, events=(early.end_order, late.end_order), returned_ns=early.end)
    story = story_of(Case(trace, verdict))
    assert not re.search(r"\d (append|commits|vote|heartbeat)", "\n".join(told(story)))
    assert {early.end, late.end} <= {event.at for event in story.events if event.kind == Kind.ACTION}

    verdict = LINEARIZABLE.broken("", late.host, index=1, events=[late.end_order])
    assert [event.at for event in story_of(Case(trace, verdict)).events if event.is_failure] == [late.end]
    picture = picture_of(trace, verdict)
    assert picture is None or "logs" not in picture.title.lower()
