"""The lower bounds in pyproject.toml are true: each can be installed, and the lab works with all of them.

Only what pyproject.toml names is at its lowest version. What those packages need is at its newest, as users get it.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Iterable
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import Version

from tester.judge.elections import ONE_VOTE
from tests.harness.commands import all_commands
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.report_reading import flattened
from tests.harness.skips import NotApplicable

pytestmark = pytest.mark.weekly

SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
EXTRAS = SETTINGS["project"]["optional-dependencies"]
FOR_USERS = [extra for extra in EXTRAS if extra != "dev"]
OLDEST_PYTHON = SETTINGS["project"]["requires-python"].removeprefix(">=")

LOWEST = "--resolution", "lowest-direct"
WITH_EXTRAS = [f"--extra={extra}" for extra in FOR_USERS]

TESTS_OF_EXTRAS = [
    "tests/harness/kvraft/service/metrics",
    "tests/harness/kvraft/service/test_proto.py::test_health_and_reflection",
    "tests/harness/tester/instructor/roster/downloads/test_lists.py",
    "tests/harness/tester/instructor/spreadsheets/test_cells.py",
    "tests/harness/tester/instructor/results/test_results.py",
    "tests/harness/tester/instructor/grade/test_dask.py::test_a_cluster_finds_what_this_machine_finds_also_when_a_worker_is_killed",
]
"""These use the packages of `grade` and `service` that no smoke test uses."""


def run(*command: str | Path, folder: Path = ROOT, expected: int = 0, **variables: str) -> str:
    """Returns what a command prints. The programs beside it come first on its PATH."""
    path = os.pathsep.join([str(Path(command[0]).parent), os.environ["PATH"]])
    environment = outside_of_pytest("PYTHONPATH") | {"PATH": path, "TERM": "dumb"} | variables
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == expected, done.stdout + done.stderr
    return done.stdout


def uv(*arguments: str | Path) -> str:
    program = Path(sys.executable).with_name("uv")
    if not program.exists():
        pytest.skip("uv is not installed here: pip install uv")
    try:
        return run(program, "-q", *arguments)
    except AssertionError as error:
        if "Failed to fetch" in str(error) or "error sending request" in str(error):
            pytest.skip("no package index can be reached")
        raise


def bounds(needs: Iterable[str]) -> dict[str, Version]:
    """Maps each package to the one version that its requirement names."""
    found = {}
    for need in map(Requirement, needs):
        if need.name != "raftlab":
            [bound] = need.specifier
            found[canonicalize_name(need.name)] = Version(bound.version)
    return found


def install(folder: Path, project: Iterable[str], *more: str) -> Path:
    """Makes an environment with the lowest versions, and returns the folder of its commands.

    Args:
        project: how to install the project, which is built with the lowest version of its build backend.
        more: extras and further requirements.
    """
    python, backend = folder / "environment" / "bin" / "python", folder / "backend.txt"
    backend.write_text("\n".join(SETTINGS["build-system"]["requires"]).replace(">=", "=="))
    uv("venv", "--python", sys.executable, folder / "environment")
    uv("pip", "install", "--python", python, *LOWEST, "--only-binary", ":all:", "-r", "pyproject.toml", *more)
    uv("pip", "install", "--python", python, "--build-constraints", backend, "--no-deps", *project)
    return python.parent


@pytest.fixture(scope="module")
def lowest(tmp_path_factory) -> Path:
    """The commands of an environment with the extras, in which our own tests can run."""
    [hypothesis] = (need for need in EXTRAS["dev"] if need.startswith("hypothesis"))  # conftest.py imports it
    return install(tmp_path_factory.mktemp("lowest"), ["-e", "."], *WITH_EXTRAS, hypothesis)


def test_each_dependency_is_installed_at_its_bound(lowest):
    if not sys.version.startswith(f"{OLDEST_PYTHON}."):
        pytest.skip(NotApplicable(f"some of the lowest versions have no wheel for a Python after {OLDEST_PYTHON}"))
    needs = bounds([*SETTINGS["project"]["dependencies"], *(need for extra in FOR_USERS for need in EXTRAS[extra])])
    installed = bounds(uv("pip", "list", "--python", lowest / "python", "--format", "freeze").splitlines())
    assert {name: installed[name] for name in needs} == needs


def test_the_bounds_of_the_developers_tools_resolve_together():
    """The tools are not run at these versions: `make setup` installs those of constraints.txt."""
    options = "--all-extras", "--python-version", OLDEST_PYTHON, "--no-header", "--no-annotate"
    resolved, needs = bounds(uv("pip", "compile", *LOWEST, *options, "pyproject.toml").split()), bounds(EXTRAS["dev"])
    assert {name: resolved[name] for name in needs} == needs


def test_a_student_gets_from_a_new_lab_past_a_failure_to_all_points(tmp_path):
    lowest = install(tmp_path, ["."])
    lab, test = tmp_path / "lab", "test_many_elections"
    run(lowest / "tester", "new", lab, folder=tmp_path)

    def in_lab(program: str, *arguments: str, expected: int = 0) -> str:
        return run(lowest / program, *arguments, folder=lab, expected=expected)

    assert "rule is-implemented" in flattened(in_lab("pytest", "-m", "2A", "--seed", "1", expected=1))

    run(lowest / "tester", "plant", "double-vote", tmp_path / "planted", folder=tmp_path)
    shutil.copytree(tmp_path / "planted" / "raft", lab / "raft", dirs_exist_ok=True)
    for workers in ("2", "0"):
        report = in_lab("pytest", "-k", test, "--seed", "2", "--runs", "9", "-x", "-n", workers, expected=1)
        assert f"rule {ONE_VOTE.name}" in flattened(report)
    seed = re.search(r"replay  .*--seed (\d+)", report)[1]
    replayed = in_lab("tester", "replay", test, "--seed", seed, expected=1)
    assert f"rule {ONE_VOTE.name}" in flattened(replayed)
    assert test in in_lab("tester", "timeline")

    shutil.copytree(ROOT / "raft", lab / "raft", dirs_exist_ok=True)
    all_points = re.compile(r"\b([1-9]\d*) of \1 points")
    for workers in ("2", "0"):
        assert all_points.search(in_lab("pytest", "-m", "2A", "--seed", "1", "-n", workers))
    assert all_points.search(in_lab("tester", "check", "--parts", "2A", "--runs", "1"))


def test_the_help_of_each_command_explains_all_its_options_and_arguments(lowest):
    def letters(text: str) -> str:
        return re.sub(r"\W", "", text)

    helps = json.loads(run(lowest / "python", "-m", "tests.harness.commands", TERMINAL_WIDTH="500", NO_COLOR="1"))
    missing = [
        (name, param.name)
        for name, command in all_commands().items()
        for param in command.params
        if not param.hidden and letters(param.help or "") not in letters(helps[name])
    ]
    assert missing == []


def run_own_tests(lowest: Path, folder: Path, *arguments: str | Path) -> None:
    options = "-p", "tests.harness.suite", "-p", "no:cacheprovider", "--seed", "1", "-n", "0", "--basetemp", folder
    run(lowest / "python", "-m", "pytest", "--tb=short", "--timeout=900", *options, *arguments)


def test_the_smoke_test_of_each_command_passes(lowest, tmp_path):
    files = sorted((ROOT / "tests" / "harness").glob("*/**/test_*.py"))
    with_smoke = [file for file in files if re.search(r"^@pytest\.mark\.smoke", file.read_text("utf-8"), re.MULTILINE)]
    run_own_tests(lowest, tmp_path, "-m", "smoke", *with_smoke)


def test_the_tests_of_the_extras_pass(lowest, tmp_path):
    run_own_tests(lowest, tmp_path, *TESTS_OF_EXTRAS)


def test_the_site_and_a_handout_are_built(lowest, tmp_path):
    pdf = (
        "tests/harness/tester/instructor/release/handouts/test_handouts.py::test_a_handout_is_a_pdf_on_the_chosen_paper"
    )
    site = "tests/harness/docs/test_site.py::test_the_site_is_made_without_a_warning_and_all_its_links_lead_somewhere"
    run_own_tests(lowest, tmp_path, pdf, site)
