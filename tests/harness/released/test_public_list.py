"""All that a release has offered is still there, and can be called as before."""

from __future__ import annotations

import enum
import os
import re
import subprocess
import sys
from typing import Annotated

import msgspec
import pytest
import typer.main

from tests.harness.conftest import ROOT
from tests.harness.released.command_lines import command_lines, lines_of_command
from tests.harness.released.public_list import add_names, add_to, broken, read_list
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
def test_a_release_keeps_every_line_and_adds_signatures_but_no_python_name(tmp_path):
    path = tmp_path / "public.txt"
    before = [
        "name kvraft.service:Gone",
        "name labrpc.errors:CodeFault",
        "name labrpc:Persister",
        "name labrpc:encode(earlier)",
        "option tester --gone",
    ]
    path.write_text("\n".join(before))

    added = add_to(path)

    assert read_list(path) == sorted([*before, *added])
    items = {line.partition("(")[0] for line in added}
    assert items >= {
        "name labrpc:encode",
        "command tester classroom",
        "option pytest --replay-until VALUE",
        "field seen.json records",
    }
    assert {item for item in items if item.startswith("name ")} <= {line.partition("(")[0] for line in before}


def test_listing_a_name_adds_only_that_name(tmp_path):
    path = tmp_path / "public.txt"
    path.write_text("option tester --gone\n")

    added = add_names(path, ["labrpc:decode", "labrpc:Persister"])

    assert [line.partition("(")[0] for line in added] == ["name labrpc:Persister", "name labrpc:decode"]
    assert read_list(path) == [*added, "option tester --gone"]


@pytest.mark.parametrize(
    "name", ["labrpc:nothing", "nothing:encode", "labrpc.encode", "labrpc:Persister.__init__", "tester.cluster:Cluster"]
)
def test_a_name_that_cannot_be_listed_changes_nothing(tmp_path, name):
    path = tmp_path / "public.txt"
    path.write_text("option tester --gone\n")
    with pytest.raises(ValueError, match=name):
        add_names(path, ["labrpc:decode", name])
    assert read_list(path) == ["option tester --gone"]


def test_each_class_and_function_that_a_reference_page_names_is_listed():
    pages = "".join(page.read_text(encoding="utf-8") for page in (ROOT / "docs" / "reference").glob("*.md"))
    named = {f"name {module}:{name}" for module, name in re.findall(r"\.\. auto(?!module)\w+:: (\S+)\.(\w+)", pages)}
    assert named
    assert named <= {line.partition("(")[0] for line in read_list()}


@pytest.mark.exhaustive
def test_the_reference_shows_only_listed_names(tmp_path):
    (tmp_path / "conf.py").write_text("extensions = ['sphinx.ext.autodoc', 'listed_names']")
    modules = "labrpc.wire.codec", "tester.clusters.cluster"
    (tmp_path / "index.rst").write_text("".join(f".. automodule:: {module}\n   :members:\n\n" for module in modules))
    variables = os.environ | {"PYTHONPATH": os.pathsep.join([str(ROOT), str(ROOT / "docs")])}

    subprocess.run([sys.executable, "-m", "sphinx", "-b", "xml", ".", "out"], cwd=tmp_path, env=variables, check=True)

    shown = set(re.findall(r'fullname="([\w.]+)"', (tmp_path / "out/index.xml").read_text(encoding="utf-8")))
    assert shown >= {"Record", "Cluster", "Cluster.now"}
    assert not shown & {"Registry", "Cluster.rafts"}, "both have a docstring, and Registry is in __all__"
