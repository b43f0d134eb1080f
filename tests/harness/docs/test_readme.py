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


@pytest.mark.slow
def test_the_readme_shows_the_whole_report_of_the_demo():
    solution = mutants.find(ROOT / mutants.FOLDER, "double-vote").solution(ROOT)
    test = graded_test("test_many_elections")
    report = printed_report(solution, test, "--seed=2", planted_in=".raftlab/demo/double-vote")
    assert f"```text\n{report}\n```" in (ROOT / "README.md").read_text(), "run: python docs/stories.py --readme"


@pytest.mark.exhaustive
def test_the_shrunk_run_in_the_guide_is_what_shrinking_leaves(run_pytest, tmp_path):
    guide = ROOT / "docs" / "guides" / "debugging.md"
    shown = re.search(r"```text\n(2 faults and .+?)\n```", guide.read_text(), re.DOTALL)
    assert shown is not None
    solution = plant_mutant("vote-without-lock", tmp_path)
    shrinking = ("--shrink", "--shrink-budget", "300runs")
    result = run_pytest("-k", "test_many_elections", "--seed", "2", *shrinking, "--solution", str(solution))
    printed = "\n".join(line.rstrip(" ─") for line in result.outlines)
    assert shown[1] in printed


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
    assert commands[-1] == "$ pytest -m 2A"


def section(page: str, heading: str) -> str:
    """Returns the text between `heading` and the next heading of `page`, joined into one line."""
    text = (ROOT / page).read_text().split(f"# {heading}\n")[1]
    return " ".join(text.partition("\n#")[0].split())


def rows_of(pattern: str, heading: str) -> list[list[int]]:
    """Returns the numbers that `pattern` captures in each table row below `heading` in docs/about/quality.md."""
    return [list(map(int, row)) for row in re.findall(pattern, section("docs/about/quality.md", heading))]


def test_the_headline_figures_of_bugs_are_those_of_their_page():
    readme = section("README.md", "How well it works")
    found = r"\| (\d+) of (\d+) \|"
    _, (tested, sample), (hunted, _) = rows_of(found, "Bugs that their authors had fixed")
    assert re.search(rf"recreated {sample} bugs .* caught {tested} of them, .* raised that to {hunted}\.", readme)
    (tested, sample), _ = rows_of(found, "Bugs that their authors had not noticed")
    assert re.search(rf"of {sample} bugs that the authors had \*not\* noticed, [^.]* caught {tested}\.", readme)


def test_the_headline_figures_of_real_solutions_are_those_of_their_page():
    readme = section("README.md", "How well it works")
    points = r" \| (\d+)" * 4
    wronged = [row[-1] for row in rows_of(points, "The latest sample of Raft solutions")]
    [each] = set(wronged) - {0}
    assert re.search(rf"ported {len(wronged)} public Raft .* {wronged.count(each)} was .* denied {each} points", readme)
    rows = rows_of(r"\| (\d+) of (\d+)" + points, "Earlier samples")
    lost = [100 * (bugs + stated) / run for passed, tests, run, bugs, stated, _ in rows if passed == tests]
    assert re.search(rf"the {len(lost)} Raft solutions .* lost {min(lost):.0f} to {max(lost):.0f}% ", readme)
    [in_part_5] = re.findall(r"lost (\d+) points", section("docs/about/quality.md", "The latest sample of later parts"))
    assert f"lost {in_part_5} points for a harmless request" in readme
