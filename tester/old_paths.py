"""Keeps the old paths of moved modules working: importing one gives the module at its new path."""

from __future__ import annotations

import sys
from importlib.abc import SourceLoader
from importlib.machinery import ModuleSpec

__all__ = ["MOVED", "install"]

MOVED = {
    "tester.attempts.code_under_test": "tester.attempts.nearest_code",
    "tester.attempts.determinism": "tester.plugin.determinism",
    "tester.attempts.path_options": "tester.plugin.path_options",
    "tester.attempts.points": "tester.plugin.points",
    "tester.attempts.pytest_options": "tester.plugin.options",
    "tester.attempts.pytest_prompt": "tester.plugin.prompt",
    "tester.attempts.pytest_test": "tester.plugin.collected_test",
    "tester.attempts.spread_runs": "tester.plugin.spread_runs",
    "tester.clues.clerk_run": "tester.trace.clerk_run",
    "tester.clues.leaders": "tester.trace.leaders",
    "tester.clues.operation_story": "tester.judge.operation_story",
    "tester.clues.raft_run": "tester.trace.raft_run",
    "tester.export_jsonl": "tester.failures.export_jsonl",
    "tester.failures.later_symptoms": "tester.failures.second_run",
    "tester.failures.pytest_report": "tester.plugin.report",
    "tester.grade.text_files": "tester.stored_files",
    "tester.judge.payload_decoding": "tester.trace.payload_decoding",
    "tester.judge.shard_moves": "tester.trace.shard_moves",
    "tester.replay.plugin": "tester.plugin.replay",
    "tester.timeline.annotations": "tester.trace.annotations",
    "tester.timeline.journal_reader": "tester.trace.journal_reader",
    "tester.timeline.message_text": "tester.trace.message_text",
    "tester.timeline.raft_roles": "tester.trace.raft_roles",
    "tester.timeline.run_elements": "tester.trace.run_elements",
    "tester.timeline.shard_holdings": "tester.trace.shard_holdings",
    "tester.waiting.runs_under_pytest": "tester.plugin.progress",
}

_ALIAS = """
import importlib, runpy, sys
if __name__ == "__main__":
    runpy.run_module({new!r}, run_name="__main__")
else:
    sys.modules[__name__] = importlib.import_module({new!r})
"""


class _Aliases(SourceLoader):
    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        return ModuleSpec(name, self) if name in MOVED else None

    def get_filename(self, name: str) -> str:
        return name

    def get_data(self, path: str) -> bytes:
        return _ALIAS.format(new=MOVED[path]).encode()


def install() -> None:
    """Lets `import` and `python -m` find the old paths."""
    sys.meta_path.append(_Aliases())
