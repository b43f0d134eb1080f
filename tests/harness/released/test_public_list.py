"""All that a release has offered is still there, and can be called as before."""

from __future__ import annotations

import enum
from typing import Annotated

import msgspec
import pytest
import typer.main

from tests.harness.released.command_lines import command_lines, lines_of_command
from tests.harness.released.public_list import add_to, broken, read_list
from tests.harness.released.stored_fields import field_lines, names_in


@pytest.fixture(scope="module")
def offered():
    return [*command_lines(), *field_lines()]


def test_nothing_that_was_released_is_gone_or_called_differently(offered):
    problems = broken(read_list(), offered)
    assert not problems, "\n".join(["keep the old form working; no line ever leaves public.txt:", *problems])


def test_the_list_is_sorted_and_has_every_kind_of_line():
    lines = read_list()
    assert lines == sorted(set(lines))
    assert {line.split()[0] for line in lines} == {"command", "field", "name", "option", "setting"}


@pytest.mark.parametrize(
    "line",
    [
        "name labrpc.nothing:encode",
        "name labrpc:nothing",
        "name tester.clusters.cluster:Cluster.nothing",
        "name labrpc:Persister.nothing",
        "name labrpc:encode(value, nothing)",
        "name tester.parts:PARTS()",
        "command tester nothing()",
        "command kvraft get()",
        "option tester grade --nothing",
        "option tester grade --out",
        "option tester grade --dry-run VALUE",
        "option pytest --clock",
        "setting pytest nothing",
        "field failure.json details.nothing",
    ],
)
def test_a_line_that_does_not_hold_is_named(offered, line):
    [problem] = broken(["name labrpc:encode", line, "option tester grade --dry-run"], offered)
    assert problem.startswith(f"{line}: ")


def test_an_option_may_cease_to_be_required_but_not_become_so():
    optional, required = "command kvraft serve()", "command kvraft serve(*, --id)"
    assert (len(broken([required], [optional])), len(broken([optional], [required]))) == (0, 1)


def test_hidden_commands_and_every_spelling_of_an_option_are_listed():
    app = typer.Typer(add_completion=False)
    app.callback()(lambda: None)

    @app.command(hidden=True)
    def copy(
        files: list[str],
        out: Annotated[str, typer.Option("--out", "-o", hidden=True)],
        verify: bool = True,
    ) -> None: ...

    assert {line for line in lines_of_command("tool", typer.main.get_command(app)) if "--help" not in line} == {
        "command tool()",
        "command tool copy(files, /, *files, --out)",
        "option tool copy --out VALUE",
        "option tool copy -o VALUE",
        "option tool copy --verify",
        "option tool copy --no-verify",
    }


class Colour(enum.Enum):
    RED = "red"


class Leaf(msgspec.Struct):
    colour: Colour | None = msgspec.field(name="color", default=None)


class Branch(msgspec.Struct, array_like=True, tag=True):
    length: int
    leaves: dict[str, list[Leaf]]


def test_the_names_of_a_stored_type_are_those_in_the_file():
    assert names_in(Branch) == {"Branch", "Branch.1.color", "Branch.1.color.red"}


@pytest.mark.slow
def test_adding_keeps_every_line_and_takes_what_is_documented_or_exported(tmp_path):
    path = tmp_path / "public.txt"
    before = ["name kvraft.service:Gone", "name labrpc:encode(earlier)", "option tester --gone"]
    path.write_text("\n".join(before))

    added = add_to(path)

    assert read_list(path) == sorted([*before, *added])
    items = {line.partition("(")[0] for line in added}
    assert items >= {
        "name labrpc:encode",
        "name labrpc.errors:CodeFault",
        "name kvraft.service:Client.get",
        "name tester.clusters.cluster:Cluster.now",
        "command tester classroom",
        "option pytest --replay-until VALUE",
        "field seen.json records",
    }
    assert not items & {"name tester.clusters.cluster:Cluster.rafts", "name tester.clusters.run:Run.streams"}
