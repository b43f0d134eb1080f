"""What the README and the pages on running tests show is what the reader gets."""

from __future__ import annotations

import re
import subprocess
import sys
from typing import Any

import pytest
import typer

from tester.cli import app
from tests.harness.conftest import ROOT
from tests.harness.solutions import plant_mutant

QUALITY = "docs/about/quality.md"
SPEED = "docs/about/speed.md"


@pytest.mark.weekly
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


def headline(question: str) -> str:
    """Returns the README's answer to a question about how well raftlab works."""
    return dict(table_rows("README.md", "How well it works"))[question]


def test_the_readme_gives_the_times_of_the_page_on_speed():
    ours, mit = re.findall(r"takes? (\d+) s\b", section(SPEED, "Running the tests"))[:2]
    assert f"take {ours} s, against {mit} s" in headline("How fast are the tests?")

    parts = [int(seconds) for part, seconds, *_ in table_rows(SPEED, "Running the tests") if part.startswith("2")]
    assert sum(parts) == pytest.approx(int(ours), abs=len(parts) / 2), "the table rounds each part to a second"


def test_the_readme_gives_the_bugs_that_the_tests_caught():
    [caught] = re.findall(r"caught \d+ of the \d+ unsafe mistakes", section(QUALITY, "New bugs"))
    assert caught in headline("Do the tests find real bugs?")


def test_the_readme_gives_the_figures_about_reports():
    [(sample, cited, *_), *_] = table_rows(QUALITY, "Reports")
    [false] = re.findall(r"(\d+) contained a false statement", section(QUALITY, "Reports"))
    answer = headline("Do reports lead to the bug?")
    assert (
        f"For {sample.removeprefix('the ')}, {cited} reports cited the faulty line, and at least {false} had" in answer
    )


def test_the_readme_gives_the_figures_about_real_solutions():
    rows = table_rows(QUALITY, "Real solutions")
    ports = sum(int(row[1]) for row in rows)
    is_fair = all(row[-1] == "0" for row in rows)
    assert headline("Is the grading fair?").startswith(f"{ports} ports")
    assert ("lost no point" in headline("Is the grading fair?")) == is_fair


@pytest.mark.slow
def test_the_readme_shows_the_screen_of_a_real_scenario(tmp_path):
    script = ROOT / "docs" / "figures" / "scenario_screen.py"
    subprocess.run([sys.executable, script, tmp_path / "screen.svg"], check=True)

    assert (tmp_path / "screen.svg").read_bytes() == script.with_suffix(".svg").read_bytes(), "run: make stories"
    assert "(docs/figures/scenario_screen.svg)" in (ROOT / "README.md").read_text(encoding="utf-8")


def test_the_readme_gives_the_hours_for_grading_submissions_that_poll():
    [polling] = [row[2] for row in table_rows("docs/teaching/course.md", "How many runs") if row[0] == "The default"]
    assert f"about {polling.replace('hours', 'CPU hours')}" in section("README.md", "Limits")


def test_the_page_on_quality_gives_the_totals_of_the_generated_lists():
    page = section(QUALITY, "Checks on our own code")
    mutants = (ROOT / "benchmarks/mutant_list.md").read_text(encoding="utf-8")
    [(planted, caught)] = re.findall(r"^\| all \| (\d+) \| (\d+) ", mutants, re.MULTILINE)
    assert f"| {caught} of {planted}, " in page

    false_alarms = (ROOT / "benchmarks/false_alarms.md").read_text(encoding="utf-8")
    [failed] = re.findall(r"(\w+ of [\d,]+) runs failed", false_alarms)
    assert f"| {failed}" in page
