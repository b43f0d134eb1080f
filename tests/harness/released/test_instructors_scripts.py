"""An instructor's scripts give the same files and exit codes as with each of the last two releases.

Each script starts in a course whose part 7A has been graded by the same version. After each command, the test records
the exit code and all tables in the course's folder.
"""

from __future__ import annotations

import functools
import json
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.released.releases import COMMITS, check_out
from tests.harness.tester.instructor.echo_course import RULES, echo_course

pytestmark = pytest.mark.slow

RELEASES = [*COMMITS][-2:]
GRADE = "grade class --allow-unsandboxed --parts 7A"
UPLOAD, IN_PLACE = (f"gradebook list.csv --parts 7A --out {out}" for out in ("upload.csv", "list.csv"))
APPEAL = {"exceptions.csv": "name,part,adjustment,reason\nbo,7A,5,appeal\n"}


def own(ann: object = "", bo: object = "") -> str:
    return f"name,7A,7B,exam\nann,{ann},,71\nbo,{bo},,55\n"


def canvas(*grades: object) -> str:
    rows = [f"{('ann', 'bo')[at]},{at + 1},A,{grade}\n" for at, grade in enumerate(grades)]
    return "".join(["Student,ID,Section,Lab 7A (77)\nPoints Possible,,,100\n", *rows])


def moodle(**grades: object) -> str:
    rows = [f"Participant {len(name)},{name},{grade},-\n" for name, grade in grades.items()]
    return "".join(["Identifier,Full name,Grade,Last modified (grade)\n", *rows])


SCRIPTS = {
    "grade again, and then the next part": [GRADE, GRADE.replace("7A", "7B")],
    "add late work, and drop it": [
        {"late.csv": "name,days_late\nbo,2\n"},
        f"{GRADE} --submitted late.csv",
        GRADE.replace("class", "class/ann --only"),
    ],
    "grade other work beside the class's late list": [
        {"7A/late.csv": "name,days_late\nbo,2\n"},
        "grade class/ann --allow-unsandboxed --parts 7A --course course.toml --hidden-seed-file secret --out trial",
    ],
    "grade again with the default late list": [
        {"7A/late.csv": "name,days_late\nbo,2\n", "course.toml": RULES.partition("[instructor]")[0]},
        GRADE,
    ],
    "an own list, twice": [{"list.csv": own()}, UPLOAD, UPLOAD],
    "an own list in place, twice": [{"list.csv": own()}, IN_PLACE, IN_PLACE],
    "an own list through two parts": [
        {"list.csv": own()},
        GRADE.replace("7A", "7B"),
        UPLOAD,
        "gradebook upload.csv --parts 7B --of 20 --out term.csv",
    ],
    "an own list after an appeal": [{"list.csv": own()}, IN_PLACE, APPEAL, IN_PLACE],
    "an own list with a grade by hand": [{"list.csv": own()}, IN_PLACE, {"list.csv": own(100, 70)}, UPLOAD],
    "an own list with an absent student": [{"list.csv": own() + "cid,,,9\n"}, f"{UPLOAD} --missing-as-zero", UPLOAD],
    "Canvas, twice": [{"list.csv": canvas("", "")}, UPLOAD, UPLOAD],
    "Canvas after an appeal": [{"list.csv": canvas("", "")}, UPLOAD, APPEAL, {"list.csv": canvas(100.0, 60.0)}, UPLOAD],
    "Canvas with a default grade": [{"list.csv": canvas("", "")}, UPLOAD, {"list.csv": canvas(0, 0)}, UPLOAD],
    "Canvas, filled by another tutor": [{"list.csv": canvas(100, 70)}, UPLOAD],
    "Moodle in place, twice": [{"list.csv": moodle(ann="", bo="")}, IN_PLACE, IN_PLACE],
    "Moodle after an appeal": [
        {"list.csv": moodle(ann="", bo="")},
        UPLOAD,
        APPEAL,
        {"list.csv": moodle(ann=100.0, bo=60.0)},
        UPLOAD,
    ],
    "an autograder, twice": ["gradescope --parts 7A", "gradescope --parts 7B --runs 2"],
    "a part that was not graded": [{"list.csv": own()}, UPLOAD.replace("7A", "7B")],
}
"""A step is the arguments of `tester`, or the files that the instructor saves."""

INTENDED: dict[tuple[str, str], dict[str, object]] = {}
"""For a release and a script, what today's code gives instead after the script's last command."""

BROKEN = {("0.9.0", "grade other work beside the class's late list")}
"""The scripts whose last command a release refused by mistake. The other release says what is right."""


def run(source: Path, folder: Path, command: str) -> dict[str, object]:
    words = [sys.executable, "-P", "-m", "tester", *command.split()]
    done = subprocess.run(words, cwd=folder, env=outside_of_pytest() | {"PYTHONPATH": str(source)}, check=False)
    tables = (file for file in folder.rglob("*.csv") if "-before" not in file.name)  # a backup repeats an earlier step
    found = {file.relative_to(folder).as_posix(): file.read_text("utf-8") for file in tables}
    for file in folder.glob("grades/submissions/*/results.json"):
        results = json.loads(file.read_bytes())
        found[f"results of {file.parent.name}"] = [it["score"] for it in (results, *results["tests"])]
    for file in folder.glob("autograder.zip"):
        with zipfile.ZipFile(file) as archive:
            found[file.name] = [name for name in archive.namelist() if not name.startswith("raftlab/")]
            found["settings.json"] = archive.read("settings.json")
    return {"exit code": done.returncode, **found}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    """A function that runs a script with a release, or with "today", and returns the result of each command."""

    @functools.cache
    def graded(version: str) -> tuple[Path, Path]:
        source = ROOT if version == "today" else check_out(version, tmp_path_factory.mktemp("source"))
        course = echo_course(tmp_path_factory.mktemp("course"))
        first = run(source, course, GRADE)
        assert (first["exit code"], first["results of bo"]) == (0, [60, 60, 0])
        return source, course

    @functools.cache
    def of(version: str, script: str) -> list[dict[str, object]]:
        source, course = graded(version)
        folder, found = shutil.copytree(course, tmp_path_factory.mktemp("script") / "course"), []
        for step in SCRIPTS[script]:
            if isinstance(step, str):
                found.append(run(source, folder, step))
            else:
                for name, text in step.items():
                    (folder / name).parent.mkdir(exist_ok=True)
                    (folder / name).write_text(text)
        return found

    return of


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("script", SCRIPTS)
def test_a_script_differs_from_a_release_only_as_intended(results, script, release):
    (*old_steps, old), (*new_steps, new) = results(release, script), results("today", script)
    assert new_steps == old_steps
    if (release, script) in BROKEN:
        assert (old["exit code"], new["exit code"]) == (2, 0)
        return
    differences = {name: new.get(name) for name in old | new if old.get(name) != new.get(name)}
    assert differences == INTENDED.get((release, script), {}), old


def test_each_intended_difference_is_still_compared():
    assert INTENDED.keys() | BROKEN <= {(release, script) for release in RELEASES for script in SCRIPTS}
