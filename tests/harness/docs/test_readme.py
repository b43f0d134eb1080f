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


def test_the_readme_is_short():
    """A new user is running on its first screen; what is looked up has pages of its own."""
    lines = (ROOT / "README.md").read_text().splitlines()
    assert len(lines) <= 150
    commands = [line for line in lines[:31] if line.startswith("$ ")]
    assert commands[:2] == ["$ make demo", "$ make test"]
    assert commands[-1] == "$ pytest -m 2A"


def test_the_headline_figures_are_those_of_their_pages():
    readme = " ".join((ROOT / "README.md").read_text().split())
    quality = " ".join((ROOT / "docs" / "quality.md").read_text().split())
    [(sample, tested, hunted)] = re.findall(r"found, of (\d+) .* three seeds \| (\d+) .*? seconds \| (\d+)", quality)
    assert re.search(rf"of {sample} from .* found {tested} at the first try, .* minute {hunted}\b", readme)
    rows = [list(map(int, row)) for row in re.findall(r"\| (\d+) of (\d+)" + r" \| (\d+)" * 4, quality)]
    wronged = [row[-1] for row in rows]
    [each] = set(wronged) - {0}
    assert re.search(rf"of {len(rows)} public Rafts, .*? {wronged.count(each)} lost {each} points", readme)
    lost = [true + stated for passed, tests, _, true, stated, _ in rows if passed == tests]
    assert f"lost at least {min(lost)} to {max(lost)} points" in readme
