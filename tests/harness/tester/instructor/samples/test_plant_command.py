"""`tester plant` writes a mutant into a folder."""

from __future__ import annotations

import pytest
from typer.testing import CliRunner, Result

from labrpc.errors import UsageError
from tester.cli import app
from tests.harness.conftest import ROOT


def command_line(*arguments: str) -> Result:
    return CliRunner().invoke(app, arguments)


@pytest.mark.smoke("tester plant")
def test_a_planted_mistake_is_the_reference_but_for_it(tmp_path):
    folder = tmp_path / "planted"
    result = command_line("plant", "double-vote", str(folder))
    assert result.exit_code == 0
    assert "bug: the code votes twice in a term" in result.output
    assert (folder / "raft" / "raft.py").read_text() != (ROOT / "raft" / "raft.py").read_text()
    assert (folder / "raft" / "log.py").read_text() == (ROOT / "raft" / "log.py").read_text()
    again = command_line("plant", "double-vote", str(folder))
    assert "already exists; remove it, or name another folder" in str(again.exception)


def test_a_mistake_in_another_design_names_that_design(tmp_path):
    result = command_line("plant", "loop-waits-for-the-service", str(tmp_path / "planted"))
    assert "the solution coroutines with one deliberate bug" in result.output


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["plant", "no-such", "x"], f"there is no mutant no-such; all mutants are in {ROOT / 'tests' / 'mutants'}"),
        (["plant", "double-votes", "x"], "did you mean double-vote"),
        (["plant", "double-vote", __file__], f"cannot write into {__file__}: "),
    ],
)
def test_a_mistake_of_the_user_is_told(arguments, expected):
    result = command_line(*arguments)
    assert isinstance(result.exception, UsageError)
    assert expected in str(result.exception)
