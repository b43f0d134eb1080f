"""Makes the number of runs in a hunt independent of the machine's speed."""

import pytest
from msgspec.structs import replace

from tester.commands.hunt.search import Hunt


def charge_each_run(monkeypatch: pytest.MonkeyPatch, *, cpu_s: float) -> None:
    """Charges `cpu_s` for each run of a hunt. A run's real cost may include collecting the garbage of earlier tests."""
    learn = Hunt._learn
    monkeypatch.setattr(Hunt, "_learn", lambda hunt, trial, result: learn(hunt, trial, replace(result, cpu_s=cpu_s)))
