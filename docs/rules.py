"""Writes rules.md, the page that lists every rule, from the rules' declarations: python docs/rules.py."""

from __future__ import annotations

import importlib
from pathlib import Path

from labrpc.base.verdict import Rule

PAGE = Path(__file__).with_name("rules.md")

SECTIONS = {
    "Any code": ("labrpc.base.code_rules", "tester.judge.control_results", "tester.engine.interrupts"),
    "MapReduce": ("tester.judge.job_output",),
    "Raft: elections": ("tester.judge.elections", "tester.judge.election_timers", "tester.judge.answers"),
    "Raft: logs": ("tester.judge.log_matching", "tester.judge.following", "tester.judge.up_to_date"),
    "Raft: committing and applying": ("tester.judge.commitment", "tester.judge.applied_commands"),
    "Raft: persistence": ("tester.judge.saved_first", "tester.judge.recoverable"),
    "Raft: progress": ("tester.judge.progress", "tester.judge.convergence", "tester.clusters.storm.calm"),
    "Clerks and stores": ("tester.clusters.clerks", "tester.judge.clerk_rules", "tester.judge.linearizability"),
    "Shards": ("tester.judge.shard_rules",),
    "What single tests check": ("tester.judge.graded_rules",),
    "Other failures": ("labrpc.base.verdict", "tester.course.grade.run_jobs", "tester.judge.old_verdicts"),
}
"""Heading -> the modules that declare its rules."""

_HEAD = """# The rules

Every verdict is about one of these rules, and a failure's report names it. Each holds for every correct solution.
Sections and figures are those of the [extended Raft paper](https://raft.github.io/raft.pdf).
"""


def page() -> str:
    """The page's Markdown."""
    lines = [_HEAD]
    listed: set[Rule] = set()
    for title, modules in SECTIONS.items():
        lines += [f"## {title}", "", "| rule | what holds | source |", "|---|---|---|"]
        for module in map(importlib.import_module, modules):
            for name, rule in vars(module).items():
                if isinstance(rule, Rule) and name in module.__all__ and rule not in listed:
                    listed.add(rule)
                    lines.append(f"| `{rule.name}` | {rule.claim} | {rule.source} |")
        lines.append("")
    return "\n".join(lines)


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
