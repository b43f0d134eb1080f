"""Writes rules.md, the page that lists the rules for students, from the rules' declarations: python docs/rules.py."""

from __future__ import annotations

import functools
import importlib
import inspect
import re
from pathlib import Path
from types import ModuleType

from labrpc.base.verdict import Rule
from tester.engine.graded import all_tests
from tester.judge import graded_rules

PAGE = Path(__file__).with_name("rules.md")

SECTIONS = {
    "Any code": (
        "labrpc.base.code_rules",
        "tester.judge.control_results",
        "tester.judge.data_races",
        "tester.engine.interrupts",
    ),
    "MapReduce": ("tester.judge.job_output",),
    "Raft: elections": ("tester.judge.elections", "tester.judge.election_timers", "tester.judge.answers"),
    "Raft: logs": ("tester.judge.log_matching", "tester.judge.following", "tester.judge.up_to_date"),
    "Raft: committing and applying": (
        "tester.judge.commitment",
        "tester.judge.applied_commands",
        "tester.judge.started_commands",
    ),
    "Raft: persistence": ("tester.judge.saved_first", "tester.judge.recoverable"),
    "Raft: progress": ("tester.judge.progress", "tester.judge.convergence", "tester.judge.floods"),
    "Raft: rules that only dialogues check": ("tester.commands.dialogues.model",),
    "Clerks and key/value stores": (
        "tester.clusters.clerks",
        "tester.judge.clerk_rules",
        "tester.judge.linearizability",
    ),
    "Shards": ("tester.judge.shard_rules",),
    "Rules that individual tests check": ("tester.clusters.about.subject", "tester.judge.graded_rules"),
    "Other failures": ("labrpc.base.verdict", "tester.course.grading.run_jobs", "tester.judge.old_verdicts"),
}
"""Heading -> the modules that declare its rules."""

NOT_ABOUT_THE_CODE = {"old", "run-completed"}
"""Rules that describe the autograder and its files. No submission can violate them, so the page leaves them out."""

_INTRODUCTIONS = {
    "Raft: rules that only dialogues check": (
        "[Dialogues](guides/hunting.md#dialogues) are not graded, so these rules never cost points."
    ),
}
"""Heading -> a paragraph that precedes the section's table."""

_HEAD = """# The rules

Every failure report names one of these rules. Each handout states the requirements and limits of its part, and
[Details of the tests](test-details.md) gives the exemptions. Sections and figures are those of the
[extended Raft paper](https://raft.github.io/raft.pdf).

## What a broken rule costs

| kind | what such a rule says | what happens if your code violates it |
|---|---|---|
| safety | Something must never happen. | The test fails, whatever it was written to check. |
| progress | Something must happen within a time limit. | A test that waits for it fails if time runs out. |
| advice | A solution should work in a certain way. | Only [certain tests](test-details.md#advisory-rules) may fail. |

The *from* column gives the first part in which a rule can cost points, unless the rule applies to all parts. For
example, an unsaved vote is a warning in part 2A, but fails the tests of part 2C. An *advisory* rule (of the kind
`advice`) that no graded test enforces is marked "never". A test that belongs to no part, such as one that you write
yourself, checks the rules of all parts, but accepts a Raft that never saves anything.

A test also fails if a behaviour that it requires, such as taking a snapshot, never occurs. Before it fails for this
reason, the test takes extra steps to cause that behaviour. A test's `@about` decorator lists its required behaviours.
"""

_RISKS = """## Risks

Most safety rules observe *harm*, such as two servers that apply different commands. The rules in this table observe
only a *risk*. For example, an unsaved vote does harm only if the server crashes and then votes again. A risk fails the
test, but [costs fewer points](grading.md#points) if the run passes when it is repeated without these rules.

If the repetition fails, you lose all the points of the run, so the report explains that failure. The failure may follow
from the risk or from another bug. To replay or shrink it, add `--ignore-risks`, as the report's command does. A
repetition that exceeds the time limit earns no points either. Runs with `--clock real` or `--shrink` are not repeated.

| rule | tests in which it costs all the points |
|---|---|"""

_EVIDENCE = """## What the safety rules rest on

The judge sees the messages, the data that servers save, the entries that they apply and the results of calls. It does
not read a server's variables, so it sometimes has to infer their values.

An inferred violation fails the test only if the server's own behaviour or a [probe](test-details.md#part-2c) confirms
it. Otherwise you get a warning, which a [hunt](guides/hunting.md) tries to turn into a failure.

If you doubt a verdict, search the packages `tester` and `labrpc` for the rule's name. The arguments `observes` and
`infers` of its declaration describe the evidence."""


def first_costly_part(rule: Rule) -> str:
    """Returns the first part in which violating `rule` can cost points, "" for all parts, or "never"."""
    if rule.kind != "advice" or not rule.part:
        return rule.part
    # Advice fails only the tests that are about it, and the tests that raise its verdict themselves.
    is_topic = any(rule in test.topics.scope.about for test in all_tests())
    is_raised_by_a_test = rule in vars(graded_rules).values()
    return rule.part if is_topic or is_raised_by_a_test else "never"


def _table(rules: list[Rule]) -> list[str]:
    """Returns the lines of one section's table, without empty columns."""
    columns = [
        ["rule", *(f"`{rule.name}`" for rule in rules)],
        ["what it requires", *(rule.claim for rule in rules)],
        ["kind", *(rule.kind for rule in rules)],
        ["from", *map(first_costly_part, rules)],
        # The column "from" already leads to the handout of the rule's own part.
        ["source", *("" if rule.source == f"handout {rule.part}" else rule.source for rule in rules)],
    ]
    columns = [column for column in columns if any(column[1:])]
    head, *rows = (f"| {' | '.join(cells)} |" for cells in zip(*columns, strict=True))
    return [head, "|---" * len(columns) + "|", *rows]


@functools.cache
def _assigned_in(module: ModuleType) -> set[str]:
    """Returns the names that `module` assigns itself, unlike those that it imports."""
    return set(re.findall(r"^(\w+) = ", inspect.getsource(module), re.MULTILINE))


def page() -> str:
    """Returns the page's Markdown."""
    lines = [_HEAD]
    listed: list[Rule] = []
    for title, modules in SECTIONS.items():
        lines += [f"## {title}", ""]
        if title in _INTRODUCTIONS:
            lines += [_INTRODUCTIONS[title], ""]
        first = len(listed)
        for module in map(importlib.import_module, modules):
            for name, rule in vars(module).items():
                is_declared_here = isinstance(rule, Rule) and name in _assigned_in(module)
                if is_declared_here and rule not in listed and rule.name not in NOT_ABOUT_THE_CODE:
                    listed.append(rule)
        lines += [*_table(listed[first:]), ""]
    lines.append(_RISKS)
    for rule in (rule for rule in listed if rule.shows == "risk"):
        tests = (f"`{test.name}`" for test in all_tests() if rule in test.topics.scope.about)
        lines.append(f"| `{rule.name}` | {', '.join(tests)} |")
    lines += ["", _EVIDENCE]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
