"""The `--help` of each command of `tester` and `kvraft` reads well on a terminal of 80 columns."""

from __future__ import annotations

import inspect
import re
from itertools import pairwise

import pytest
from rich.markup import render
from typer.testing import CliRunner

from tester.cli import _make_app, app
from tests.harness.commands import all_commands, apps

WIDTH = 78
"""The width between the margins of an 80-column terminal."""


COMMANDS = all_commands()


@pytest.mark.parametrize(("line", "command"), COMMANDS.items())
def test_no_line_is_wrapped_within_a_paragraph(line, command):
    """Help keeps its own line breaks, so a line that is too long would leave a few words alone on the next one."""
    lines = [*inspect.cleandoc(command.help or "").replace("\\", "").splitlines(), ""]
    assert [line for line, following in pairwise(lines) if len(line) > WIDTH and following] == []


def test_no_word_of_a_help_is_taken_for_markup():
    """Rich would drop a word in square brackets, such as the name of a table of course.toml."""
    texts = [each.help or "" for command in COMMANDS.values() for each in (command, *command.params)]
    assert [text for text in texts if render(text, emoji=False).plain != text.replace("\\[", "[")] == []


@pytest.mark.parametrize("line", COMMANDS)
def test_a_flag_is_shown_without_a_value(line, monkeypatch):
    """A command refuses `--fresh=true`, so its help must not show `--fresh <bool>`."""
    monkeypatch.setattr("typer.rich_utils.MAX_WIDTH", 500)
    program, *words = line.split()
    command = COMMANDS[line]
    options = command.get_params(command.context_class(command))
    flags = [option for option in options if getattr(option, "is_flag", False) and not option.hidden]

    text = CliRunner().invoke(apps()[program], [*words, "--help"]).output

    assert "--help" in [flag.opts[0] for flag in flags]
    for flag in flags:
        [after_the_names] = re.findall(rf"^│ +{flag.opts[0]} +(?:-[\w-]+ +)*(\S+)", text, re.MULTILINE)
        assert after_the_names == flag.help.split()[0], flag.opts


def test_help_groups_the_commands_by_user_and_gives_each_one_line(monkeypatch):
    monkeypatch.setattr("typer.rich_utils.MAX_WIDTH", 80)
    text = CliRunner().invoke(app, ["--help"]).output
    panels = re.findall(r"─ For (\w+).*?\n(.*?)\n╰", text, re.DOTALL)

    assert [users for users, _ in panels] == ["students", "students", "instructors"]
    listed = [row.split()[1] for _, rows in panels for row in rows.splitlines()]
    assert listed == [each.name for each in app.registered_commands]


def test_the_table_lists_each_command_as_its_module_describes_it():
    assert CliRunner().invoke(_make_app(()), ["--help"]).output == CliRunner().invoke(app, ["--help"]).output
