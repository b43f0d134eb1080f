"""Writes rules.md, the page that lists every rule, from the rules' declarations: python docs/rules.py."""

from __future__ import annotations

import importlib
from pathlib import Path

from labrpc.base.verdict import Rule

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
    "Raft: only in dialogues, which cost no points": ("tester.tools.dialogues.model",),
    "Clerks and stores": ("tester.clusters.clerks", "tester.judge.clerk_rules", "tester.judge.linearizability"),
    "Shards": ("tester.judge.shard_rules",),
    "What single tests check": ("tester.clusters.subjects", "tester.judge.graded_rules"),
    "Other failures": ("labrpc.base.verdict", "tester.course.runs.run_jobs", "tester.judge.old_verdicts"),
}
"""Heading -> the modules that declare its rules."""

_HEAD = """# The rules

Every verdict is about one of these rules, and a failure's report names it.
Sections and figures are those of the [extended Raft paper](https://raft.github.io/raft.pdf).

## What a broken rule costs

| kind | the rule says | if it is broken |
|---|---|---|
| safety | that something never happens | any test fails |
| progress | that something happens in time | a test that waits for it fails |
| advice | how to reach safety and progress | the tests that are about it fail; the others warn, and go on |

A rule costs points from the part in the column *from* on. In earlier parts it gives a warning with the same diagnosis.
So an unsaved vote is a warning in 2A, and fails 2C. A test without a part is held to the rules of all parts,
but lets a Raft pass that saves nothing at all.

Only the test decides which rules count. How much of a solution is written does not matter, so leaving a feature out
earns no more points than trying it. For the same reason, a test of snapshots fails if your code never takes one. The
same holds for a test's other *subjects*, such as heartbeats. If the seed or the design has avoided a subject, the test
takes further steps to bring it about.
The mark `@about` above a test names its advice and its subjects.
"""

_EVIDENCE = """## What the safety rules rest on

The judge sees messages, saves, applied entries and the results of calls. It does not read a server's variables. What it
infers convicts only when the server acts on it, or when a *probe* confirms it: the judge starts a copy of the server
from its disk, and asks the copy. Otherwise the run gets a warning, which a [hunt](guides/hunting.md) names and aims at.

| rule | what it observes | what it infers |
|---|---|---|"""


def page() -> str:
    """The page's Markdown."""
    lines = [_HEAD]
    listed: list[Rule] = []
    for title, modules in SECTIONS.items():
        lines += [f"## {title}", "", "| rule | what holds | kind | from | source |", "|---|---|---|---|---|"]
        for module in map(importlib.import_module, modules):
            for name, rule in vars(module).items():
                if isinstance(rule, Rule) and name in module.__all__ and rule not in listed:
                    listed.append(rule)
                    lines.append(f"| `{rule.name}` | {rule.claim} | {rule.kind} | {rule.part} | {rule.source} |")
        lines.append("")
    lines.append(_EVIDENCE)
    lines += [f"| `{rule.name}` | {rule.observes} | {rule.infers} |" for rule in listed if rule.kind == "safety"]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
