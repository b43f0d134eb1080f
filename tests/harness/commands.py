"""Lists the commands of `tester` and `kvraft`. As a program, it prints the help of each, as JSON."""

import json
from collections.abc import Iterator
from typing import Any

import typer.main
from typer.testing import CliRunner

from kvraft.service.cli import make_app
from tester import cli


def apps() -> dict[str, typer.Typer]:
    return {"tester": cli.app, "kvraft": make_app()}


def all_commands() -> dict[str, Any]:
    """Maps each name, such as "kvraft member add", to Typer's command. Groups are included: they have options too."""

    def below(name: str, command: Any) -> Iterator[tuple[str, Any]]:
        yield name, command
        for word, inner in getattr(command, "commands", {}).items():
            yield from below(f"{name} {word}", inner)

    return dict(pair for name, app in apps().items() for pair in below(name, typer.main.get_group(app)))


def helps() -> dict[str, str]:
    found, programs = {}, apps()
    for name in all_commands():
        program, *words = name.split()
        done = CliRunner().invoke(programs[program], [*words, "--help"], catch_exceptions=False)
        assert done.exit_code == 0, done.output
        found[name] = done.stdout
    return found


if __name__ == "__main__":
    print(json.dumps(helps()))
