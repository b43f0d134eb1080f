"""Hosts in processes of their own, as the judge sees them."""

from __future__ import annotations

import tempfile
from types import SimpleNamespace

from labrpc.virtual import processes


def test_a_process_that_is_slow_to_write_its_stack_is_waited_for(monkeypatch) -> None:
    now, lines = 0.0, [(0.3, b"the first line\n"), (0.45, b"the last line\n")]

    def sleep(seconds: float) -> None:
        nonlocal now
        now += seconds
        while lines and lines[0][0] <= now:
            errors.write(lines.pop(0)[1])

    monkeypatch.setattr(processes, "time", SimpleNamespace(monotonic=lambda: now, sleep=sleep))
    with tempfile.TemporaryFile(buffering=0) as errors:
        errors.write(b"earlier\n")
        written = processes.read_until_quiet(errors, len("earlier\n"), 60)
    assert written == "the first line\nthe last line\n"
