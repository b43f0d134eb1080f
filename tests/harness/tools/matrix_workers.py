"""Stand-ins for the worker processes of the tools `mutants` and `false_alarms`, which take a second to start."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tester.course.grading.jobs_and_outcomes import Task
from tester.engine.result import Result
from tests.tools.matrix import run_missing, worker


def run_in_process(monkeypatch: pytest.MonkeyPatch, folder: Path) -> None:
    """The commands make their runs in this process, on solutions that are written into `folder`."""

    def answer(task: Task) -> Result:
        solution = folder / task.job.digest
        if not solution.exists():
            for name, content in task.files.items():
                (solution / name).parent.mkdir(parents=True, exist_ok=True)
                (solution / name).write_bytes(content)
        return worker.answer(task, solution)

    answer_with(monkeypatch, answer)


def answer_with(monkeypatch: pytest.MonkeyPatch, answer: Callable[[Task], Result]) -> None:
    """The commands make no runs, and ask `answer` for the results."""

    class Pool:
        do = staticmethod(answer)

        def each(self, items: Iterable[Any], work: Callable[[Any, Any], None]) -> Iterator[tuple[Any, None]]:
            return ((item, work(self, item)) for item in items)

    monkeypatch.setattr(run_missing, "LocalPool", lambda *_, **__: contextlib.nullcontext(Pool()))
