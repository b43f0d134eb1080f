"""Checks that every rule that can cost points in a part is named by a requirement that the part's students have read.

Each item of a handout's "Requirements" list ends with a comment such as `<!-- rules: one-vote, vote-stays -->`.
"""

from __future__ import annotations

import ast
import functools
import importlib
import re
import runpy
from collections import Counter
from collections.abc import Mapping

import pytest

from labrpc.base.verdict import Rule
from tester.instructor.results.handout_requirements import requirements_in
from tester.judge.scope import Scope
from tester.parts import LAB_PARTS, Part
from tests.harness.conftest import ROOT

GENERAL = "0"
"""The handout whose requirements apply to all parts."""

FIRST_PART = {"linearizable": "3A"}
"""Rules that are declared without a part, because other projects use them too, but that only some parts check."""

RULES_PAGE = runpy.run_path(str(ROOT / "docs" / "rules.py"))

_ITEM = re.compile(r"^\d+\. .*(?:\n+ +\S.*)*", re.MULTILINE)
_COMMENT = re.compile(r"\S <!-- rules: ([^>]+?) -->\Z")


@functools.cache
def declared_rules() -> dict[str, Rule]:
    """Returns the rules on the page of rules by the names of their constants, except those of the ungraded tools."""
    sections = RULES_PAGE["SECTIONS"]
    modules = [name for names in sections.values() for name in names if not name.startswith("tester.commands.")]
    found = (item for module in modules for item in vars(importlib.import_module(module)).items())
    return {name: rule for name, rule in found if isinstance(rule, Rule)}


def names_in(code: ast.AST) -> set[str]:
    nodes = [node for node in ast.walk(code) if isinstance(node, ast.Name | ast.Attribute)]
    return {node.id if isinstance(node, ast.Name) else node.attr for node in nodes}


@functools.cache
def helpers() -> dict[str, set[str]]:
    """Returns the names that each helper of the graded tests uses.

    Calls are followed by name alone, so functions that share their name with another are left out. So are those that
    report a violation with `rule_broken`, because the test's `Scope` then decides whether it costs points.
    """
    files = [*(ROOT / "tester/clusters").rglob("*.py"), ROOT / "labrpc/simulation/shutdown.py"]
    nodes = (node for file in files for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))))
    functions = [(node.name, names_in(node)) for node in nodes if isinstance(node, ast.FunctionDef)]
    times = Counter(name for name, _ in functions)
    return {name: used for name, used in functions if times[name] == 1 and "rule_broken" not in used}


def rules_that_cost_points(part: str) -> set[str]:
    """Returns the rules that start to cost points in `part`, and those that its tests enforce themselves."""
    rules, scope = declared_rules(), Scope(part)
    files = (ROOT / "tests/labs").glob(f"test_{part.lower()}_*.py")
    # A test file uses a rule only to raise it or to name it in `@about`, and either makes the rule cost points.
    used = {name for file in files for name in names_in(ast.parse(file.read_text(encoding="utf-8")))}
    costly = {rules[name] for name in used & rules.keys()}
    while more := {name for helper in used & helpers().keys() for name in helpers()[helper]} - used:
        used |= more
        costly |= {rules[name] for name in more & rules.keys() if rules[name].kind == "advice"}
    for rule in rules.values():
        if scope.requires(rule) and FIRST_PART.get(rule.name, rule.part) in ("", part):
            costly.add(rule)
    return {rule.name for rule in costly} - set(RULES_PAGE["NOT_ABOUT_THE_CODE"])


def read_handouts() -> dict[str, str]:
    names = [GENERAL, *(part.name for part in LAB_PARTS)]
    return {name: (ROOT / "docs/handouts" / f"{name.lower()}.md").read_text(encoding="utf-8") for name in names}


def requirements(handout: str) -> dict[str, set[str]]:
    """Returns the first line of each requirement in `handout`, with the rules that its comment names."""
    section = handout.partition("\n## Requirements\n")[2].partition("\n## ")[0]
    comments = {item.partition("\n")[0]: _COMMENT.search(item) for item in _ITEM.findall(section)}
    return {line: set(re.split(r",\s*", found[1])) if found else set() for line, found in comments.items()}


def malformed_requirements(handout: str) -> list[str]:
    known, found = {rule.name for rule in declared_rules().values()}, requirements(handout)
    problems = [f"no comment names the rules of: {line}" for line, names in found.items() if not names]
    problems += [f"there is no graded rule {name}" for names in found.values() for name in sorted(names - known)]
    return problems if found else ["there is no list of requirements"]


def unstated_rules(part: Part, handouts: Mapping[str, str]) -> set[str]:
    basis = [each.name for each in LAB_PARTS if each.name <= part.name and set(each.packages) <= set(part.packages)]
    stated = {rule for name in (GENERAL, *basis) for rules in requirements(handouts[name]).values() for rule in rules}
    return rules_that_cost_points(part.name) - stated


@pytest.mark.parametrize("name", [GENERAL, *(part.name for part in LAB_PARTS)])
def test_each_requirement_names_rules_that_exist(name):
    assert malformed_requirements(read_handouts()[name]) == []


@pytest.mark.parametrize("name", [GENERAL, *(part.name for part in LAB_PARTS)])
def test_the_class_page_finds_each_requirement_with_its_number_and_title(name):
    stated = requirements(read_handouts()[name])
    for found, (line, rules) in zip(requirements_in(name), stated.items(), strict=True):
        assert line.startswith(f"{found.number}. **{found.title}.**")
        assert found.rules == rules


@pytest.mark.slow
@pytest.mark.parametrize("part", LAB_PARTS, ids=lambda part: part.name)
def test_each_rule_that_costs_points_has_a_requirement(part):
    assert unstated_rules(part, read_handouts()) == set(), f"state these rules in the handout of part {part.name}"


@pytest.mark.slow
def test_the_page_of_rules_says_never_of_exactly_the_rules_that_cost_no_points():
    costly = {name for part in LAB_PARTS for name in rules_that_cost_points(part.name)}
    rules = [rule for rule in declared_rules().values() if rule.part]

    marked = {rule.name for rule in rules if RULES_PAGE["first_costly_part"](rule) == "never"}

    assert "no-late-vote" in marked
    assert marked == {rule.name for rule in rules} - costly


@pytest.mark.parametrize(
    ("name", "rule"),
    [
        pytest.param("2A", "one-vote", id="safety"),
        pytest.param("2A", "vote-stays", id="advice in an about mark"),
        pytest.param("2B", "few-rpcs", id="advice that a test raises"),
        pytest.param("2A", "comes-to-rest", id="advice that a helper raises"),
        pytest.param("2D", "no-deadlock", id="general"),
    ],
)
def test_a_rule_without_a_requirement_is_found(name, rule):
    [part] = [each for each in LAB_PARTS if each.name == name]
    handouts = {each: text.replace(rule, "assertion") for each, text in read_handouts().items()}
    handouts["1A"] = handouts["3A"] = f"\n## Requirements\n\n1. Not built on. <!-- rules: {rule} -->\n"
    assert rule in unstated_rules(part, handouts)


def test_a_missing_comment_and_an_unknown_rule_are_found():
    handout = "\n## Requirements\n\n1. Vote\n   once. <!-- rules: one-vote, one-veto -->\n2. Be quick.\n"
    assert malformed_requirements(handout) == [
        "no comment names the rules of: 2. Be quick.",
        "there is no graded rule one-veto",
    ]
