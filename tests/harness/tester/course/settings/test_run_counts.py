"""Which tests get tuned runs, and what a dry run says of their cost."""

from __future__ import annotations

import hashlib
import json
import re
import tomllib
from collections import Counter
from dataclasses import replace
from typing import Any

import pytest

from labrpc.errors import UsageError
from tester.course.grading.job_plan import jobs_of
from tester.course.settings.course_rules import Rules
from tester.course.settings.run_counts import _NEED_FEW_RUNS, FEW_RUNS, STORM_RUNS, run_count, tuned_table
from tester.course.settings.seeds import HiddenSeeds
from tester.course.submission.submission import Submission
from tester.instructor.grade.cost_of_runs import cpu_seconds, cpu_time_sentence
from tester.parts import LAB_PARTS, TABLE
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_from, rules_in

TUNED = 'runs = "tuned-1"\n'
ELECTION = tuned_table("tuned-1")["2A"]
RUNS = {name: test.runs for name, test in ELECTION.tests.items()}


def course(text: str, **options: Any) -> Rules:
    return rules_from(tomllib.loads(text), **{"parts": ["2A"], **options})


def runs(text: str, **options: Any) -> dict[str, int]:
    return {rule.test: rule.runs for rule in course(text, **options).tests}


def test_the_numbers_of_a_released_table_never_change():
    numbers = {name: test.runs for part in tuned_table("tuned-1").values() for name, test in part.tests.items()}
    assert hashlib.sha256(json.dumps(numbers, sort_keys=True).encode()).hexdigest()[:12] == "e0132bf6013d"
    assert numbers.items() <= runs(TUNED, parts=[part.name for part in LAB_PARTS]).items()


def test_a_course_file_that_names_the_table_gets_its_runs(tmp_path):
    file = tmp_path / "course.toml"
    file.write_text(TUNED)
    rules = rules_in(file, parts=["2A"])
    assert [rule.runs for rule in rules.tests] == [6, 8, 6, 7, 4, 6, 14, 4, 7, 14]


@pytest.mark.parametrize("text", ['policy = "fraction"', 'policy = "threshold"\nthreshold = 0.9'])
def test_policies_that_measure_a_share_have_20_runs(text):
    assert set(runs(text).values()) == set(runs(TUNED + text).values()) == {20}


def test_by_default_only_the_tests_that_depend_on_chance_run_more_than_once():
    rules = course("", parts=[part.name for part in LAB_PARTS])
    storms = {rules.of_part(part.name)[-1].test for part in LAB_PARTS}
    assert {rule.test for rule in rules.tests if rule.runs == STORM_RUNS} == storms
    assert {rule.test for rule in rules.tests if rule.runs == FEW_RUNS} == _NEED_FEW_RUNS
    assert {rule.runs for rule in rules.tests} == {1, FEW_RUNS, STORM_RUNS}


def test_by_default_a_courses_own_tests_run_more_than_once():
    assert run_count(None, "2A", "test_ours", "all") == run_count(None, "7A", "test_idle", "all") == FEW_RUNS


def test_the_default_costs_at_most_half_as_much_as_at_least_four_runs_of_each_test():
    rules = course("", parts=[part.name for part in LAB_PARTS if not part.elective])
    more = replace(rules, tests=tuple(replace(rule, runs=max(rule.runs, 4)) for rule in rules.tests))
    assert cpu_seconds(rules, polls=True) <= cpu_seconds(more, polls=True) / 2


def test_an_explicit_number_is_for_every_test_even_if_it_is_the_default():
    assert set(runs("runs = 1").values()) == set(runs("", runs=1).values()) == {1}


@pytest.mark.parametrize("page", ["grading.md", "handouts/0.md", "teaching/course.md"])
def test_the_manual_gives_the_default(page):
    text = " ".join((ROOT / "docs" / page).read_text().split())
    assert "most tests run once" in text
    assert f"run {FEW_RUNS} times" in text
    assert f"run {STORM_RUNS} times" in text


def test_a_courses_own_tests_and_parts_have_20_runs():
    assert run_count("tuned-1", "2A", "test_ours", "all") == run_count("tuned-1", "7A", "test_idle", "all") == 20


@pytest.mark.slow
def test_the_nearest_setting_decides():
    assert runs(f"runs = 7\n[part.2A]\n{TUNED}[test.test_idle]\nruns = 50") == runs(TUNED) | {"test_idle": 50}
    assert runs(f'{TUNED}[test.test_idle]\npolicy = "fraction"') == runs(TUNED) | {"test_idle": 20}
    assert set(runs(TUNED, runs=2).values()) == {2}


@pytest.mark.parametrize("name", ["tuned", "20", "", "../grade/tuned-1"])
def test_an_unknown_table_is_an_error_that_names_the_known_ones(name):
    with pytest.raises(UsageError, match=r"course\.toml: runs is .* or one of tuned-1"):
        course(f'runs = "{name}"')


def test_tuned_runs_are_among_the_20_so_nobody_earns_less():
    submissions, seeds = [Submission("ann", "digest", {"raft/raft.py": b""})], HiddenSeeds(b"0123456789abcdef")
    tuned, usual = (set(jobs_of(course(text), submissions, seeds)) for text in (TUNED, "runs = 20"))
    assert tuned < usual
    assert RUNS.items() <= Counter(job.test for job in tuned).items()


@pytest.mark.slow
def test_runs_of_a_slow_test_cost_more():
    assert cpu_seconds(course("runs = 7")) == pytest.approx(7 * TABLE["2A"].seed_s)
    assert cpu_seconds(course("runs = 7"), polls=True) == pytest.approx(7 * TABLE["2A"].polling_s)
    quick, slow = (cpu_seconds(course(f"test.test_{it}.runs = 99")) for it in ("initial_election", "many_elections"))
    assert cpu_seconds(course("")) < quick < slow


@pytest.mark.parametrize("setting", ["", "5", "20"])
def test_the_manual_plans_with_the_hours_of_a_dry_run(setting):
    rules = course(setting and f"runs = {setting}", parts=[part.name for part in LAB_PARTS if not part.elective])
    plain, polling = (round(100 * cpu_seconds(rules, polls=polls) / 3600) for polls in (False, True))
    row = f"`{setting}`" if setting else "The default"
    assert f"| {row} | {plain} hours | {polling} hours |" in (ROOT / "docs/teaching/course.md").read_text()


@pytest.mark.parametrize(("part", "has_raft"), [("2A", True), ("3A", False)])
def test_a_dry_run_gives_a_second_time_only_for_parts_with_a_raft(part, has_raft):
    """Ten submissions with six runs take as many minutes as one run takes seconds."""
    sentence = cpu_time_sentence(course("runs = 6", parts=[part]), 10)
    seconds = [TABLE[part].seed_s, TABLE[part].polling_s] if has_raft else [TABLE[part].seed_s]
    assert re.findall(r"([\d.]+) min", sentence) == [f"{each:.1f}" for each in seconds]
