"""Keeps the old paths of moved modules working: importing one gives the module at its new path."""

from __future__ import annotations

import importlib
import sys
from importlib.machinery import ModuleSpec

__all__ = ["MOVED", "install"]

_GROUPS = {
    "base": ("course_parts material old_paths pages shell_words stored_files terminal_encoding terminal_excerpt text"),
    "judge": "old_verdicts trace",
    "clusters": (
        "clerks cluster cluster_table kv_traffic mapreduce_cluster options own own_cluster "
        "raft_cluster service_cluster shard_cluster shard_traffic solution_cluster storm txn_cluster txn_traffic"
    ),
    "engine": "sandboxed",
    "report": "clues failures timeline",
    "tools": "hunt play replay shrink",
    "course": "update",
}
"""Maps each subpackage to the modules that moved into it. In version 0.2.0 they were directly in `tester`."""

MOVED = {
    **{f"tester.{name}": f"tester.{group}.{name}" for group in _GROUPS for name in _GROUPS[group].split()},
    "tester.attempts": "tester.engine",
    "tester.attempts.code_under_test": "tester.engine.nearest_code",
    "tester.attempts.determinism": "tester.plugin.determinism",
    "tester.attempts.path_options": "tester.plugin.path_options",
    "tester.attempts.points": "tester.plugin.points",
    "tester.attempts.pytest_options": "tester.plugin.options",
    "tester.attempts.pytest_prompt": "tester.plugin.prompt",
    "tester.attempts.pytest_test": "tester.plugin.collected_test",
    "tester.attempts.spread_runs": "tester.plugin.spread_runs",
    "tester.clues.clerk_run": "tester.judge.trace.clerk_run",
    "tester.clues.leaders": "tester.judge.trace.raft_run",
    "tester.clues.operation_story": "tester.judge.operation_story",
    "tester.clues.raft_run": "tester.judge.trace.raft_run",
    "tester.export_jsonl": "tester.report.failures.export_jsonl",
    "tester.failures.evidence": "tester.report.failures.old_evidence",
    "tester.failures.later_symptoms": "tester.report.failures.second_run",
    "tester.failures.likeness": "tester.report.failures.failure_kinds",
    "tester.failures.pytest_report": "tester.plugin.report",
    "tester.failures.report": "tester.report.failures.old_evidence",
    "tester.judge.payload_decoding": "tester.judge.trace.payload_decoding",
    "tester.judge.shard_moves": "tester.judge.trace.shard_moves",
    "tester.replay.plugin": "tester.plugin.replay",
    "tester.timeline.annotations": "tester.judge.trace.annotations",
    "tester.timeline.journal_reader": "tester.judge.trace.journal_reader",
    "tester.timeline.lock_holds": "tester.report.causes.lock_holds",
    "tester.timeline.message_text": "tester.judge.trace.message_text",
    "tester.timeline.raft_roles": "tester.judge.trace.raft_history",
    "tester.timeline.run_elements": "tester.judge.trace.run_elements",
    "tester.timeline.shard_holdings": "tester.judge.trace.shard_holdings",
    "tester.trace.leaders": "tester.judge.trace.raft_run",
    "tester.trace.raft_logs": "tester.judge.trace.known_logs",
    "tester.trace.raft_roles": "tester.judge.trace.raft_history",
}


class _Finder:
    """An import finder for the old paths. It imports `labrpc` lazily, because the checker must work without it."""

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        if name not in MOVED and ".".join(name.split(".")[:2]) not in MOVED:
            return None
        from labrpc.base.old_paths import Aliases

        return Aliases(MOVED).find_spec(name)


def _attribute(name: str) -> object:
    if f"tester.{name}" not in (*MOVED, "tester.run"):
        raise AttributeError(f"module 'tester' has no attribute {name!r}")
    return importlib.import_module(f"tester.{name}")


def install() -> None:
    """Lets `import` and `python -m` find the old paths."""
    sys.meta_path.insert(0, _Finder())
    vars(sys.modules["tester"])["__getattr__"] = _attribute
