"""Each rule of the lab has a row in the table of topics, and a course's own rule needs none."""

import json
import subprocess
import sys

import pytest

from labrpc.base.verdict import RULES, Rule, Verdict
from tester.report.topics import TOPICS, Topic, topic_of
from tests.harness.saved_failures import ROOT

PRINT_RULES = """
import importlib, json, sys
from labrpc.base.verdict import RULES
for module in sys.argv[1:]:
    importlib.import_module(module)
print(json.dumps({name: rule.kind for name, rule in RULES.items()}))
"""


@pytest.fixture(scope="module")
def kind_by_rule():
    """The lab's rules. They are collected in a new process, because other tests declare rules of their own."""
    files = [file for package in ("labrpc", "tester") for file in (ROOT / package).rglob("*.py")]
    declaring_files = [file for file in files if b" = Rule(" in file.read_bytes()]
    modules = [".".join(file.relative_to(ROOT).with_suffix("").parts) for file in declaring_files]
    return json.loads(subprocess.check_output([sys.executable, "-c", PRINT_RULES, *modules], cwd=ROOT))


@pytest.mark.slow
def test_the_rows_are_those_of_the_labs_rules(kind_by_rule):
    assert TOPICS.keys() == kind_by_rule.keys(), "give each rule a row in tester/report/topics.py"


@pytest.mark.slow
def test_only_a_rule_of_progress_can_be_stuck(kind_by_rule):
    assert {kind_by_rule[name] for name, topic in TOPICS.items() if topic.failure == "stuck"} == {"progress"}


@pytest.mark.parametrize(
    ("declaration", "topic"),
    [
        ({"kind": "progress"}, Topic("stuck", is_progress=True)),
        ({"part": "2B", "is_local": True}, Topic(detail="log", is_safety=True, is_of_raft=True, is_local=True)),
        ({"kind": "advice"}, Topic()),
    ],
    ids=["progress", "safety", "advice"],
)
def test_a_courses_rule_gets_its_topic_from_its_declaration(declaration, topic):
    rule = Rule("rule-without-a-row", "It holds.", **declaration)
    try:
        assert topic_of(rule.broken("")) == topic
    finally:
        del RULES[rule.name]


def test_nothing_is_assumed_of_a_rule_that_is_not_loaded():
    assert topic_of(Verdict("rule-of-another-course", "")) == Topic()
