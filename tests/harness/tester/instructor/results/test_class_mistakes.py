"""The class page groups students by the first safety rule that they break, and links to an example."""

from __future__ import annotations

import html
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple
from urllib.parse import unquote

import pytest
from msgspec import structs

from labrpc.base.verdict import ASSERTION, Verdict
from tester.base.course_parts import use_course
from tester.instructor.results.handout_requirements import requirements_for
from tester.instructor.results.write_results import write
from tester.judge.elections import MAJORITY, ONE_LEADER, ONE_VOTE
from tester.judge.old_verdicts import read_old_verdict
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME
from tests.harness.pages import HOSTILE
from tests.harness.tester.course.made_up import FAILED, PASSED, MadeUpStore, a_course, a_rule, outcomes, submission

TESTS = [a_rule(part, f"test_{name}", runs=1) for part, name in zip(["2A", "2A", "2B"], "abc", strict=True)]

TWO_VOTES = ONE_VOTE.broken("voted twice")
TWO_LEADERS = ONE_LEADER.broken("two leaders")
NO_LEADER = LEADER_IN_TIME.broken("no leader")
NOT_APPLIED = APPLIED_IN_TIME.broken("not applied")


class Row(NamedTuple):
    rule: str
    students: list[str]
    example: str
    reports: list[str]


def two_leaders_after(risk: Verdict) -> Verdict:
    return ONE_LEADER.broken("two leaders", risk="harmful", earlier_rule=risk.rule, earlier_text=risk.text)


def class_of(verdicts_by_name: Mapping[str, Sequence[Verdict | None]]) -> MadeUpStore:
    """Each student has a verdict for each of the first `TESTS`, or None for a pass. Every failure has a report."""
    store = MadeUpStore()
    for name, verdicts in verdicts_by_name.items():
        store.taken.append(work := submission(name))
        store.known[work.digest] = []
        for rule, verdict in zip(TESTS, [*verdicts, None, None], strict=False):
            [run] = outcomes(work.digest, rule, [FAILED if verdict else PASSED], verdict)
            store.known[work.digest].append(run)
            if verdict:
                store.kept[run.job] = {"report.txt": f"{name} {rule.test}".encode(), "timeline.html": b""}
    return store


def text_of(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]+>", "", markup.replace("<p", " <p"))).split())


def section_of(store: MadeUpStore, folder: Path, tests=TESTS) -> str:
    write(store, a_course(tests), folder)
    return (folder / "index.html").read_text(encoding="utf-8").partition('id="mistakes"')[2].partition("</section>")[0]


def rows_of(store: MadeUpStore, folder: Path, tests=TESTS) -> list[Row]:
    """Returns the rows of the page, with the content of the reports that they link to."""
    rows = []
    cells = r'<th scope="row".*?>(.*?)</th><td.*?>(.*?)</td><td.*?>(.*?)</td>'
    for rule, who, example in re.findall(cells, section_of(store, folder, tests)):
        students = [text_of(name) for name in re.findall(r"<a .*?</a>", who)]
        assert f"<strong>{len(students)}</strong>" in who
        reports = [(folder / unquote(path)).read_text() for path in re.findall(r'href="([^"]*\.txt)"', example)]
        rows.append(Row(text_of(rule), students, text_of(example), reports))
    return rows


def test_the_same_harm_does_not_join_students_who_broke_different_rules_first(tmp_path):
    minority = MAJORITY.broken("won with 2 of 5 votes")
    store = class_of({"ann": [two_leaders_after(minority)], "bo": [two_leaders_after(TWO_VOTES)], "cid": [TWO_VOTES]})
    votes, majority = rows_of(store, tmp_path)
    assert (votes.rule, votes.students) == (f"{ONE_VOTE.claim} Handout 2A, requirement 1 (Votes)", ["bo", "cid"])
    assert (majority.rule, majority.students) == (f"{MAJORITY.claim} Handout 2A, requirement 2 (Majority)", ["ann"])
    assert majority.example.startswith(minority.text)


def test_only_students_who_break_no_safety_rule_are_grouped_by_their_commonest_symptom(tmp_path):
    verdicts = {
        "ann": [NO_LEADER, TWO_VOTES, TWO_LEADERS],
        "bo": [NOT_APPLIED, NO_LEADER, NO_LEADER],
        "cid": [LEADER_IN_TIME.broken("no leader", place="another.py:7")],
        "dee": [None],
    }
    rows = rows_of(class_of(verdicts), tmp_path)
    assert [(row.rule.partition(" Handout")[0], row.students) for row in rows] == [
        (ONE_VOTE.claim, ["ann"]),
        (ONE_LEADER.claim, ["ann"]),
        (LEADER_IN_TIME.claim, ["bo", "cid"]),
    ]


@pytest.mark.parametrize(
    "verdict_at",
    [
        lambda place: ASSERTION.broken(place, place=place),
        read_old_verdict,
        lambda place: Verdict(f"rule-of-a-course-{place}", place),
    ],
    ids=["assert", "earlier release", "rule that is not loaded"],
)
def test_failures_without_a_known_rule_are_kept_apart(tmp_path, verdict_at):
    rows = rows_of(class_of({"ann": [verdict_at("x")], "bo": [verdict_at("y")], "cid": [verdict_at("y")]}), tmp_path)
    assert [(row.students, row.example[0]) for row in rows] == [(["bo", "cid"], "y"), (["ann"], "x")]
    assert not any("Handout" in row.rule for row in rows)


def test_the_example_is_the_shortest_run_whose_report_is_about_the_rule_itself(tmp_path):
    store = class_of({"ann": [two_leaders_after(TWO_VOTES)], "bo": [TWO_VOTES], "cid": [TWO_VOTES], "dee": [TWO_VOTES]})
    ann, _, cid, dee = store.known.values()
    for runs, length in ((ann, 0.1), (cid, 0.3), (dee, 0.2)):
        runs[0] = structs.replace(runs[0], virtual_s=length)
    del store.kept[dee[0].job]
    [row] = rows_of(store, tmp_path)
    assert row.reports == ["cid test_a"]


def test_the_example_is_a_recorded_run_even_if_another_is_shorter(tmp_path):
    rule, store = a_rule("2A", "test_a", runs=2), MadeUpStore([submission("ann")])
    first, second = outcomes(store.taken[0].digest, rule, [FAILED] * 2, TWO_VOTES)
    store.known[first.job.digest] = [structs.replace(first, is_recorded=True), structs.replace(second, virtual_s=0.1)]
    store.kept = {first.job: {"report.txt": b"first"}, second.job: {"report.txt": b"second"}}
    assert [row.reports for row in rows_of(store, tmp_path, [rule])] == [["first"]]


def test_a_row_without_a_report_has_its_sentence_but_no_link(tmp_path):
    store = class_of({"ann": [TWO_VOTES]})
    store.kept.clear()
    [row] = rows_of(store, tmp_path)
    assert (row.example.startswith(TWO_VOTES.text), row.reports) == (True, [])


def test_a_hidden_test_counts_but_is_never_the_example(tmp_path):
    tests = [replace(TESTS[0], visibility="hidden"), *TESTS[1:]]
    store = class_of({"ann": [TWO_VOTES], "bo": [TWO_LEADERS, TWO_VOTES]})
    votes, leaders = rows_of(store, tmp_path, tests)
    assert (votes.students, votes.reports) == (["ann", "bo"], ["bo test_b"])
    assert (leaders.students, leaders.reports, TWO_LEADERS.text in leaders.example) == (["bo"], [], False)
    assert "test_a" not in section_of(store, tmp_path, tests).replace("<wbr>", "")


def test_each_assignment_of_a_term_has_its_own_groups_and_the_latest_comes_first(tmp_path):
    store = class_of({"early": [TWO_VOTES], "later": [None, None, NOT_APPLIED]})
    early, later = store.taken
    store.taken = [replace(early, name="ann", parts=("2A",)), replace(later, name="ann", parts=("2B",))]
    assert [row.reports for row in rows_of(store, tmp_path)] == [["later test_c"], ["early test_a"]]
    titles = re.findall(r"<(h3|summary)>(.*?)<", section_of(store, tmp_path))
    assert titles == [
        ("h3", "Part 2B"),
        ("summary", "Part 2A"),
    ]


def test_all_students_of_a_row_are_named_also_namesakes_and_those_with_the_same_code(tmp_path):
    store = class_of({"team": [TWO_VOTES]})
    store.taken = [replace(store.taken[0], name=f"s{number}", original="Wei Li") for number in range(10)]
    [row] = rows_of(store, tmp_path)
    folders = set(re.findall(r"submissions/([^/]*)/report.html", section_of(store, tmp_path)))
    assert len(folders) == len(row.students) == 10


@pytest.mark.slow
@pytest.mark.parametrize("key", ["end of script", "quotes", "markup", "comment"])
def test_names_and_sentences_stay_text(tmp_path, key):
    store = class_of({"ann": [two_leaders_after(ONE_VOTE.broken(HOSTILE[key]))]})
    store.taken[0] = replace(store.taken[0], original=HOSTILE[key])
    [row] = rows_of(store, tmp_path)
    assert (row.students, row.example.startswith(HOSTILE[key]), row.reports) == ([HOSTILE[key]], True, ["ann test_a"])


@pytest.mark.parametrize(
    ("rule", "part", "expected"),
    [
        ("one-vote", "4A", ["2A Votes"]),
        ("same-term", "2A", ["2A Terms", "2A Progress"]),
        ("same-term", "2B", ["2B Changing leaders"]),
        ("no-misuse", "2A", ["0 Documented interfaces", "2A Message format"]),
        ("no-deadlock", "9Z", ["0 No deadlocks"]),
        ("one-vote", "3A", []),
    ],
)
def test_a_rule_is_found_in_the_nearest_handout_that_the_part_builds_on(rule, part, expected):
    assert [f"{found.handout} {found.title}" for found in requirements_for(rule, part)] == expected


def test_the_courses_own_handout_replaces_raftlabs(tmp_path):
    (tmp_path / "docs/handouts").mkdir(parents=True)
    (tmp_path / "docs/handouts/2a.md").write_text("# 2A\n## Requirements\n\n7. Vote once. <!-- rules: one-vote -->")
    (tmp_path / "course.toml").touch()
    use_course(tmp_path / "course.toml")
    assert [(found.number, found.title) for found in requirements_for("one-vote", "2A")] == [("7", "")]
    assert requirements_for("majority", "2A") == []
