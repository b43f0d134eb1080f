"""Writes rules.md, the page that lists every rule, from the rules' declarations: python docs/rules.py."""

from __future__ import annotations

import importlib
from pathlib import Path

from labrpc.base.verdict import Rule
from tester.engine.graded import all_tests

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
    "Raft: committing and applying": ("tester.judge.commitment", "tester.judge.applied_commands"),
    "Raft: persistence": ("tester.judge.saved_first", "tester.judge.recoverable"),
    "Raft: progress": ("tester.judge.progress", "tester.judge.convergence", "tester.clusters.storm.calm"),
    "Raft: rules that only dialogues check": ("tester.tools.dialogues.model",),
    "Clerks and key/value stores": (
        "tester.clusters.clerks",
        "tester.judge.clerk_rules",
        "tester.judge.linearizability",
    ),
    "Shards": ("tester.judge.shard_rules",),
    "Rules that individual tests check": ("tester.clusters.subjects", "tester.judge.graded_rules"),
    "Other failures": ("labrpc.base.verdict", "tester.course.runs.run_jobs", "tester.judge.old_verdicts"),
}
"""Heading -> the modules that declare its rules."""

_INTRODUCTIONS = {
    "Raft: rules that only dialogues check": (
        "In a [*dialogue*](guides/hunting.md#dialogues), the tester runs one of your servers and plays the part of all "
        "the\nothers. Dialogues are not graded, so these rules never cost points."
    ),
    "Shards": (
        "In part 5, the keys are divided into *shards*. A numbered *configuration* assigns each shard to a *group* of\n"
        "servers. A *controller* moves a shard with three requests. `freeze` makes the old group stop serving the "
        "shard,\n`install` gives the shard's state to the new group, and `delete` removes the shard from the old group."
    ),
}
"""Heading -> a paragraph that precedes the section's table."""

_HEAD = """# The rules

This page lists every rule that the tests check. Use it when a failure report names a rule and you want to know what the
rule means or whether it costs points. You do not need to read it from start to finish, because each handout states the
requirements of its part. [Details of the tests](test-details.md) gives the exact thresholds and exemptions.

The result of a run is called its *verdict*, and the verdict of a failed run always names one of the rules below. In the
tables, a *host* is a simulated machine that runs your code, such as a server or a client, and a *clerk* is the client
library of a key/value service. The *source* column refers to a handout, or to a section or figure of the
[extended Raft paper](https://raft.github.io/raft.pdf).

## What a broken rule costs

There are three kinds of rule:

| kind | what such a rule says | what happens if your code violates it |
|---|---|---|
| safety | Something must never happen. | The test fails, whatever it was written to check. |
| progress | Something must happen within a time limit. | A test that waits for it fails if time runs out. |
| advice | A solution should work in a certain way. | Tests that enforce this rule fail. Other tests only warn. |

The *from* column gives the first part of the course to which a rule applies. The column is empty if the rule applies to
all parts. In earlier parts, a violation is reported only as a warning. For example, a vote that is not saved to disk is
a warning in part 2A, but fails the tests of part 2C. Some advice is not enforced by any graded test, so it never costs
points. A test that belongs to no part, such as one that you write yourself, checks the rules of all parts. However,
such a test accepts a Raft that never saves anything to disk.

Which rules count depends only on the test, and not on how much of the solution you have written. Leaving a feature out
therefore never earns more points than attempting it.

A test's *subject* is the situation that the test was written to check. The test fails if its subject never occurs,
because otherwise a missing feature could earn points. For example, a test of snapshots fails if your code never creates
a snapshot, and a test of heartbeats fails if your leader sends none. Sometimes the subject does not occur because of
your design or the run's random choices. The test then takes extra steps to cause the subject, and fails only if the
subject does not occur after these steps. In a test's source code, the `@about` decorator lists the test's subjects and
the advice rules that the test enforces.
"""

_RISKS = """## Risks

Most safety rules observe *harm*, such as two servers that apply different commands. The rules in this table observe
only a *risk*. For example, an unsaved vote does harm only if the server crashes and then votes again. A risk fails the
test, but [costs fewer points](grading.md#points) if the run passes when it is repeated without these rules. A
repetition that exceeds the time limit counts as harm. Runs with `--clock real` or `--shrink` are not repeated.

| rule | tests in which it costs all the points |
|---|---|"""

_EVIDENCE = """## What the safety rules rest on

This section is for readers who doubt a verdict and want to know what evidence it is based on. The *judge*, the
component that checks the rules during a run, sees the messages, the data that servers save, the entries that they apply
and the results of calls. The judge does not read a server's variables, so it sometimes has to infer their values.

An inferred violation fails the test only if the server's own behaviour or a *probe* confirms it. In a probe, the judge
starts a copy of the server from that server's disk and sends requests to the copy. A violation that is not confirmed
produces a warning. A [*hunt*](guides/hunting.md), which is an automatic search for a failing run, reports such warnings
and tries to turn them into failures.

The last column of the table is empty if the judge observes the violation directly and has nothing to infer.

| rule | what the judge observes | what the judge infers |
|---|---|---|"""


def page() -> str:
    """The page's Markdown."""
    lines = [_HEAD]
    listed: list[Rule] = []
    for title, modules in SECTIONS.items():
        lines += [f"## {title}", ""]
        if title in _INTRODUCTIONS:
            lines += [_INTRODUCTIONS[title], ""]
        lines += ["| rule | what it requires | kind | from | source |", "|---|---|---|---|---|"]
        for module in map(importlib.import_module, modules):
            for name, rule in vars(module).items():
                if isinstance(rule, Rule) and name in module.__all__ and rule not in listed:
                    listed.append(rule)
                    lines.append(f"| `{rule.name}` | {rule.claim} | {rule.kind} | {rule.part} | {rule.source} |")
        lines.append("")
    lines.append(_RISKS)
    for rule in (rule for rule in listed if rule.shows == "risk"):
        tests = (f"`{test.name}`" for test in all_tests() if rule in test.topics.scope.about)
        lines.append(f"| `{rule.name}` | {', '.join(tests)} |")
    lines += ["", _EVIDENCE]
    lines += [f"| `{rule.name}` | {rule.observes} | {rule.infers} |" for rule in listed if rule.kind == "safety"]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
