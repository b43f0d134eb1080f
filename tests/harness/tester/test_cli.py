"""The `--help` of each command of `tester` and `kvraft` reads well on a terminal of 80 columns."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from itertools import pairwise

import click
import pytest
import typer
from typer.testing import CliRunner

from kvraft.bench import command as bench
from kvraft.scenarios import commands as scenarios
from kvraft.service.process import commands as service
from tester.cli import _make_app, app

WIDTH = 78
"""The width between the margins of an 80-column terminal."""


def commands(name: str, command: click.Command) -> Iterator[tuple[str, click.Command]]:
    yield name, command
    for part, each in getattr(command, "commands", {}).items():
        yield from commands(f"{name} {part}", each)


def all_commands() -> dict[str, click.Command]:
    kvraft = typer.Typer()
    for group in (service, bench, scenarios):
        group.register(kvraft)
    programs = {name: typer.main.get_command(each) for name, each in (("tester", app), ("kvraft", kvraft))}
    return {line: each for name, program in programs.items() for line, each in commands(name, program)}


@pytest.mark.parametrize(("line", "command"), all_commands().items())
def test_no_line_is_wrapped_within_a_paragraph(line, command):
    """Help keeps its own line breaks, so a line that is too long would leave a few words alone on the next one."""
    lines = [*inspect.cleandoc(command.help or "").replace("\\", "").splitlines(), ""]
    assert [line for line, following in pairwise(lines) if len(line) > WIDTH and following] == []


def test_help_groups_the_commands_by_user_and_gives_each_one_line(monkeypatch):
    monkeypatch.setattr("typer.rich_utils.MAX_WIDTH", 80)
    text = CliRunner().invoke(app, ["--help"]).output
    panels = re.findall(r"─ For (\w+).*?\n(.*?)\n╰", text, re.DOTALL)

    assert [users for users, _ in panels] == ["students", "students", "instructors", "maintainers"]
    listed = [row.split()[1] for _, rows in panels for row in rows.splitlines()]
    assert listed == [each.name for each in app.registered_commands if each.name != "classroom"]
    assert CliRunner().invoke(app, ["classroom", "--help"]).exit_code == 0


def test_the_table_lists_each_command_as_its_module_describes_it():
    assert CliRunner().invoke(_make_app(()), ["--help"]).output == CliRunner().invoke(app, ["--help"]).output
