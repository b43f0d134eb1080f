"""Lists today's commands, options and pytest settings, as lines of public.txt. It reads the parsers, not the help."""

from __future__ import annotations

import importlib
import pkgutil
from collections.abc import Iterable, Iterator
from typing import Any

import pytest
import typer.main

import kvraft.cli
import tester.cli
import tester.plugin
from tests.harness.released.signatures import KEYWORD_ONLY, POSITIONAL_ONLY, VAR_POSITIONAL, Parameter, text_of

__all__ = ["command_lines", "lines_of_command", "lines_of_pytest"]


def command_lines() -> Iterator[str]:
    yield from lines_of_command("tester", typer.main.get_command(tester.cli.app))
    yield from lines_of_command("kvraft", typer.main.get_command(kvraft.cli.make_app()))
    yield from lines_of_pytest(_parser_of_the_plugins())


def lines_of_command(words: str, command: Any) -> Iterator[str]:
    """Yields the lines of a click command and of its subcommands, including hidden ones.

    A command's signature has its arguments, and the options that it requires.
    """
    arguments, required = [], []
    for parameter in command.get_params(command.context_class(command)):
        if parameter.param_type_name == "option":
            takes_value = not (parameter.is_flag or parameter.count)
            spellings = [*parameter.opts, *parameter.secondary_opts]
            yield from _lines_of_option(words, spellings, takes_value=takes_value)
            required += [Parameter(parameter.opts[0], KEYWORD_ONLY)] if parameter.required else []
            continue
        if parameter.nargs > 0 or parameter.required:
            arguments.append(Parameter(parameter.name, POSITIONAL_ONLY, not parameter.required))
        if parameter.nargs < 0:
            arguments.append(Parameter(parameter.name, VAR_POSITIONAL))
    yield f"command {words}{text_of([*sorted(arguments, key=lambda argument: argument.kind), *required])}"
    for name, subcommand in getattr(command, "commands", {}).items():
        yield from lines_of_command(f"{words} {name}", subcommand)


def lines_of_pytest(parser: pytest.Parser) -> Iterator[str]:
    for group in {parser._anonymous, *parser._groups}:
        for option in group.options:
            yield from _lines_of_option("pytest", option.names(), takes_value=option.attrs()["nargs"] != 0)
    yield from (f"setting pytest {name}" for name in parser._inidict)


def _lines_of_option(words: str, spellings: Iterable[str], *, takes_value: bool) -> list[str]:
    value = " VALUE" if takes_value else ""
    return [f"option {words} {spelling}{value}" for spelling in spellings]


def _parser_of_the_plugins() -> pytest.Parser:
    """Returns a parser with only our options, including those of the plugins that `tester` loads for its commands."""
    parser, plugins = pytest.Parser(_ispytest=True), pytest.PytestPluginManager()
    for module in pkgutil.iter_modules(tester.plugin.__path__, "tester.plugin."):
        plugin = importlib.import_module(module.name)
        if hasattr(plugin, "pytest_addoption"):
            plugins.register(plugin)
    plugins.hook.pytest_addoption.call_historic(kwargs={"parser": parser, "pluginmanager": plugins})
    return parser
