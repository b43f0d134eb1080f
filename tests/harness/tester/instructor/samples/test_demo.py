"""`tester demo`, which is the first thing that a visitor runs."""

from __future__ import annotations

import pytest
from typer.testing import CliRunner

from tester.cli import app


@pytest.mark.smoke("tester demo")
def test_the_demo_catches_the_broken_raft_and_replays_its_run(capfd):
    result = CliRunner().invoke(app, ["demo", "--runs", "1", "-n", "1"], catch_exceptions=False)
    assert result.exit_code == 0, capfd.readouterr().out
    assert "The bug was caught and replayed: test_many_elections with seed 4" in result.stdout, (
        "the run that the README shows"
    )
    assert "`make demo`" not in " ".join(result.stdout.split())
