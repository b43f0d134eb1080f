"""Checks that the graded tests pass on another version of Python, with equal journal hashes.

Each Python is compared with the one that runs this program. It also runs the tests of the code that depends on the
version. Its environment is .venv-VERSION. An interpreter that is not installed goes from conda-forge to .venv-pythons.
"""

from __future__ import annotations

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree
from collections.abc import Mapping
from pathlib import Path

ROOT = Path(__file__).parents[2]
HERE = "{}.{}".format(*sys.version_info)

VERSION_DEPENDENT = (
    "tests/harness/labrpc/base/test_python_internals.py",
    "tests/harness/labrpc/virtual/test_loop_monitor.py",
    "tests/harness/tester/plugin/test_pytest_internals.py",
    "tests/harness/tester/report/test_golden_reports.py::test_the_report_is_as_in_its_golden_file",
)
ONE_SEED = (*VERSION_DEPENDENT, "--seed=1", "-n", "auto", "--dist=worksteal")

SEEDS = range(10, 13)
ALL_SCHEDULES = (
    *(f"tests/labs/test_2a_election.py::{name}" for name in ("test_initial_election", "test_re_election")),
    *(f"--seed={SEEDS[0]}", f"--runs={len(SEEDS)}", "-n0"),
)


def hashes_in(results: Path) -> dict[str, str]:
    """Reads the journal hashes of the graded tests, by test and seed, from a JUnit file."""
    found = {}
    for case in ElementTree.parse(results).iter("testcase"):
        properties = {entry.attrib["name"]: entry.attrib["value"] for entry in case.iter("property")}
        if case.get("classname", "").startswith("tests.labs.") and "journal_hash" in properties:
            found[f"{case.get('classname')}.{case.get('name')} seed {properties['seed']}"] = properties["journal_hash"]
    if not found:
        sys.exit(f"{results} has no journal hashes")
    return found


def journal_hashes(python: str | Path, *arguments: str, hash_seed: str) -> dict[str, str]:
    """Runs pytest, which must pass. Returns the journal hashes of the graded tests."""
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    with tempfile.TemporaryDirectory() as folder:
        results = Path(folder, "results.xml")
        command = [python, "-m", "pytest", *arguments, "-q", "-pno:cacheprovider", f"--junitxml={results}"]
        subprocess.run(command, cwd=ROOT, env={**inherited, "PYTHONHASHSEED": hash_seed}, check=True)
        return hashes_in(results)


def differences(expected: Mapping[str, str], found: Mapping[str, str]) -> list[str]:
    """The runs that have different hashes, or that only one side has."""
    return sorted({run for run, _ in expected.items() ^ found.items()})


def interpreter(version: str) -> str | Path:
    """Finds Python `version`, or else installs it."""
    prefix = ROOT / ".venv-pythons" / version
    for name in (prefix / "bin" / "python", f"python{version}"):
        python = shutil.which(name)
        if python and not subprocess.run([python, "-c", ""], capture_output=True).returncode:  # pyenv has empty shims
            return python
    if not shutil.which("micromamba"):
        sys.exit(f"python{version} is not installed, and neither is micromamba, which could get it; install either")
    channel = ["--override-channels", "-c", "conda-forge"]
    subprocess.run(["micromamba", "create", "-qy", "-p", prefix, *channel, f"python={version}"], check=True)
    return prefix / "bin" / "python"


def environment(version: str) -> Path:
    """Makes or updates the environment for `version`. Returns its Python."""
    uv, python = Path(sys.executable).with_name("uv"), ROOT / f".venv-{version}" / "bin" / "python"
    if not python.exists():
        subprocess.run([uv, "venv", "-q", "--clear", "--python", interpreter(version), python.parents[1]], check=True)
    install = ["install", "-q", "-c", "constraints.txt", "-e", ".", "hypothesis"]
    if subprocess.run([uv, "pip", *install, "--python", python], cwd=ROOT).returncode:  # as in `make setup`
        subprocess.run([sys.executable, "-m", "pip", "--python", python, *install], cwd=ROOT, check=True)
    return python


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("versions", nargs="+")
    parser.add_argument("--download", action="store_true", help="only get the missing interpreters")
    options = parser.parse_args()
    others = [version for version in options.versions if version != HERE]
    if options.download:
        print(*map(interpreter, others))
        return 0
    pythons = {version: environment(version) for version in others}
    expected = journal_hashes(sys.executable, *ALL_SCHEDULES, hash_seed="0")
    graded = ["tests/labs", *ONE_SEED]
    expected |= journal_hashes(sys.executable, *graded, hash_seed="0")
    status = 0
    for version, python in pythons.items():
        found = journal_hashes(python, *graded, hash_seed="1")
        found |= journal_hashes(python, *ALL_SCHEDULES, "--servers=processes", hash_seed="2")
        differing = differences(expected, found)
        print(
            f"Python {version}: {len(differing)} of {len(expected)} runs differ from {HERE}",
            *differing,
            sep="\n  ",
            flush=True,
        )
        status |= bool(differing)
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except subprocess.CalledProcessError as error:
        sys.exit(f"{error.cmd[0]} failed; see its output above")
