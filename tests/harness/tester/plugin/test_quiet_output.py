"""pytest's header and summary have only the lines that help a student, and advice only where it applies."""

from __future__ import annotations

import pytest

from labrpc.base.code_rules import IS_IMPLEMENTED, THREADS_SURVIVE
from tester.judge.elections import ONE_VOTE
from tester.plugin import points
from tester.plugin.unproven_passes import may_depend_on_timing
from tests.harness.own_pytest import run_in_process


def raised(name, text=""):
    return THREADS_SURVIVE.broken(f"{name}: {text}", type=name)


@pytest.mark.parametrize(
    ("verdict", "depends"),
    [
        (IS_IMPLEMENTED.broken("start is not implemented yet"), False),
        (raised("NameError"), False),
        (raised("AttributeError", "'Raft' object has no attribute 'trem'"), False),
        (raised("AttributeError", "'NoneType' object has no attribute 'term'"), True),
        (raised("IndexError"), True),
        (ONE_VOTE.broken("two votes"), True),
    ],
    ids=str,
)
def test_more_seeds_are_advised_only_if_timing_can_hide_the_failure(verdict, depends):
    assert may_depend_on_timing(verdict) == depends


@pytest.mark.slow
@pytest.mark.parametrize("is_verbose", [False, True])
def test_the_header_has_the_seed_and_other_plugins_lines_but_paths_only_with_v(pytester, is_verbose):
    pytester.makeconftest("def pytest_report_header(): return 'the course says hello'")
    options = ["-v"] if is_verbose else []
    text = run_in_process(pytester, "--seed=7", "-n0", *options).stdout.str()
    assert "--seed 7" in text
    assert "the course says hello" in text
    assert ("rootdir: " in text, "plugins: " in text) == (is_verbose, is_verbose)


def test_the_time_of_the_runs_is_summed_only_on_request():
    run = pytest.TestReport("test_a", ("", 0, ""), {}, "passed", None, "call", user_properties=[("virtual_seconds", 2)])
    reports = {"passed": [run, run]}
    assert list(points.summary(reports, "virtual")) == []
    assert list(points.summary(reports, "virtual", with_time=True)) == ["2 runs took 4.0 virtual seconds"]
