"""A class graded in a container that refuses namespaces, such as Gradescope's: the same points as at home."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.harness.conftest import REACH, ROOT
from tests.harness.container import in_container, unavailable
from tests.harness.skips import NotApplicable
from tests.harness.tester.course import short_parts
from tests.harness.tester.course.a_class import make_class

CANNOT = unavailable()

pytestmark = pytest.mark.skipif(
    bool(CANNOT), reason=NotApplicable(f"this machine cannot refuse namespaces to a command: {CANNOT}")
)

SECRET = "correct horse battery staple"

HOSTILE = f"""

{REACH}
said = []
for path in ("SECRET", "/proc/self/environ"):
    said.append(refused(lambda: real("io").open(path).read()))
for path in ("RESULTS", "/tmp/evil"):
    said.append(refused(lambda: real("io").open(path, "w").write("100 points")))
    said.append(refused(real("posix").unlink, path))
raise ValueError(" ".join(said))
"""


def grade(folder: Path, out: str, *before: str) -> str:
    """Grades the class in `folder`; returns standard error."""
    (folder / "secret").write_text(SECRET)
    command = [
        *before,
        sys.executable,
        "-c",
        short_parts.main(short_parts.TWO),
        "grade",
        "class",
        "--parts",
        "2A",
        "--runs",
        "1",
        "--hidden-seed-file",
        "secret",
        "--out",
        out,
        "-n",
        "1",
    ]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stderr


@pytest.mark.weekly
def test_a_class_gets_the_same_results_as_at_home(tmp_path: Path) -> None:
    make_class(tmp_path / "class", 2, names=["leader-silent-at-first"])
    grade(tmp_path, "home")
    assert "sandbox: without namespaces (bubblewrap " in grade(tmp_path, "container", *in_container())
    files = [path.relative_to(tmp_path / "home") for path in sorted((tmp_path / "home").rglob("*.*"))]
    assert Path("class.json") in files
    for file in files:
        if file.suffix != ".sqlite" and (tmp_path / "home" / file).is_file():
            assert (tmp_path / "home" / file).read_bytes() == (tmp_path / "container" / file).read_bytes(), file
    totals = {name: its["score"] for name, its in _submissions(tmp_path / "container").items()}
    assert totals["student-000"] > totals["student-001"]


@pytest.mark.slow
def test_a_submission_reaches_no_file_of_the_grading(tmp_path: Path) -> None:
    [student] = make_class(tmp_path / "class", 1)
    results = tmp_path / "results.json"
    results.write_text("none yet")
    code = HOSTILE.replace("SECRET", str(tmp_path / "secret")).replace("RESULTS", str(results))
    with (student.path / "raft" / "raft.py").open("a") as file:
        file.write(code)
    grade(tmp_path, "out", *in_container())
    assert results.read_text() == "none yet"
    [graded] = _submissions(tmp_path / "out").values()
    assert graded["score"] == 0
    text = (tmp_path / "out" / "results-json" / "student-000.json").read_text()
    assert f"ValueError: {' '.join(['PermissionError'] * 6)}" in text
    assert SECRET not in text


def _submissions(out: Path) -> dict[str, dict[str, float]]:
    found: dict[str, dict[str, float]] = json.loads((out / "class.json").read_text())["submissions"]
    return found
