"""What the README and the pages on running tests show is what the reader gets."""

from __future__ import annotations

import re
from typing import Any

import pytest
import typer

from tester.cli import app
from tester.engine.graded import graded_test
from tester.instructor import mutants
from tester.instructor.matrix.report_figures import printed_report
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant

QUALITY = "docs/about/quality.md"


def test_the_readme_shows_the_whole_report_of_the_demo():
    solution = mutants.find(ROOT / mutants.FOLDER, "double-vote").solution(ROOT)
    test = graded_test("test_many_elections")
    report = printed_report(solution, test, "--seed=2", planted_in=".raftlab/demo/double-vote")
    assert f"```text\n{report}\n```" in (ROOT / "README.md").read_text(), "run: python docs/stories.py --readme"


@pytest.mark.exhaustive
def test_the_shrunk_run_in_the_guide_is_what_shrinking_leaves(run_pytest, tmp_path):
    guide = ROOT / "docs" / "guides" / "debugging.md"
    shown = re.search(r"```text\n(After shrinking .+?)\n```", guide.read_text(), re.DOTALL)
    assert shown is not None
    solution = plant_mutant("vote-without-lock", tmp_path)
    shrinking = ("--shrink", "--shrink-budget", "300runs")
    result = run_pytest("-k", "test_many_elections", "--seed", "2", *shrinking, "--solution", str(solution))
    assert shown[1] in "\n".join(result.outlines)


@pytest.mark.parametrize(
    "page",
    ["README.md", "docs/command-line.md", *(f"docs/guides/{name}.md" for name in ("student", "debugging", "hunting"))],
)
def test_every_option_that_a_page_names_exists(page, pytestconfig):
    text = (ROOT / page).read_text()
    options = set(re.findall(r"`(--[a-z-]+)", text))
    known = {name for option in pytestconfig._parser._anonymous.options for name in option.names()}
    for group in pytestconfig._parser._groups:
        known |= {name for option in group.options for name in option.names()}
    commands: Any = typer.main.get_command(app)
    parameters = [each for command in commands.commands.values() for each in command.params]
    known |= {name for each in parameters for name in (*each.opts, *each.secondary_opts)}
    assert options - known - {"--help"} == set()


def test_the_readme_begins_with_the_commands_that_a_new_user_needs():
    _, first_section, *_ = (ROOT / "README.md").read_text().split("\n## ")
    commands = [line for line in first_section.splitlines() if line.startswith("$ ")]
    assert commands[:2] == ["$ make demo", "$ make test"]
    assert commands[-1] == "$ pytest -m 2A --seed 1"


def section(page: str, heading: str) -> str:
    """Returns the text between `heading` and the next heading of `page`, joined into one line."""
    text = (ROOT / page).read_text().split(f"# {heading}\n")[1]
    return " ".join(text.partition("\n#")[0].split())


def table_rows(page: str, heading: str) -> list[list[str]]:
    """Returns the cells of the first table below `heading`, without the table's header."""
    text = (ROOT / page).read_text().split(f"# {heading}\n")[1]
    table = next(each for each in text.split("\n\n") if each.lstrip().startswith("|"))
    return [[cell.strip() for cell in row.split("|")[1:-1]] for row in table.strip().splitlines()[2:]]


def summary_row(anchor: str) -> list[str]:
    """Returns the row of the summary of quality whose question links to `anchor`."""
    [row] = [row for row in table_rows(QUALITY, "How good the tests are") if f"(#{anchor})" in row[0]]
    return row


def test_the_headline_counts_and_their_commits_are_those_of_their_page():
    anchors = [
        "real-bugs",
        "bugs-that-their-authors-had-not-noticed",
        "harmful-mistakes-in-raft-and-above-it",
        "how-many-runs-are-needed",
        "real-solutions",
        "reports",
    ]
    shown = re.findall(r"(\d+ of \d+) .*?\(commits? (.+?)\)", section("README.md", "How well it works"))
    assert shown == [(result, commit) for _, result, _, _, commit in map(summary_row, anchors)]


def test_the_headline_figures_of_wrongly_denied_points_follow_from_the_ports():
    ports = table_rows(QUALITY, "Raft")
    unlisted = sum(map(int, re.findall(r"Another (\d+) ports", (ROOT / QUALITY).read_text())))
    denied = [int(row[-1]) for row in ports if row[-1] != "0"]
    assert summary_row("real-solutions")[1] == f"{len(denied)} of {len(ports) + unlisted}"
    assert f"denied {min(denied)} to {max(denied)} points" in section("README.md", "How well it works")


def test_the_headline_figures_of_strictness_are_those_of_their_page():
    readme = section("README.md", "How well it works")
    passed = [row for row in table_rows(QUALITY, "Raft") if re.fullmatch(r"(\d+)/\1", row[2])]
    lost = [100 * (int(bugs) + int(stated)) / int(tested) for *_, tested, bugs, stated, _ in passed]
    [commit] = {row[1] for row in passed}
    assert re.search(rf"The {len(lost)} ports [^.]* lost {min(lost):.0f} to {max(lost):.0f}% [^.]* {commit}", readme)
    [cost] = re.findall(r"request costs (\d+) points", section(QUALITY, "The other parts"))
    assert re.search(rf"harmless request [^.]* cost {cost} points", readme)


def test_the_headline_figures_of_speed_are_those_of_their_page():
    place = "docs/about/speed.md", "Running the tests"
    ours = sum(int(seconds) for part, seconds, *_ in table_rows(*place) if part.startswith("2"))
    [(mit, commit)] = re.findall(rf"takes {ours} s\. .* take (\d+) s,.* measured at commit (\w+)", section(*place))
    assert f"{ours} s (commit {commit}), compared with {mit} s" in section("README.md", "How well it works")
