"""What a student checks is what is graded, however she packs it, and on Gradescope too."""

from __future__ import annotations

import io
import json
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from typer.testing import CliRunner

from tester.cli import app
from tester.course.settings.course_file import load_course
from tester.course.submission.given_files import as_run, given_paths, own_files
from tester.course.submission.hand_in import write_hand_in
from tester.course.submission.imported_modules import imported_modules, module_of
from tester.course.submission.read_submission import take_folder, uncommitted
from tester.course.submission.skeleton import skeleton
from tester.instructor.autograders.gradescope_zip import AutograderSettings, autograder_zip
from tester.instructor.roster.downloads.read_download import take_all
from tester.parts import LAB_PARTS, packages_of
from tests.harness.conftest import ROOT
from tests.harness.students_labs import copy_bytecode, install_harness, students_lab
from tests.harness.tester.course.a_class import GIT
from tests.harness.tester.course.handed_in import make_folder, make_tar, make_zip, submission

pytestmark = pytest.mark.slow

PARTS = [part.name for part in LAB_PARTS]
HELPER = b"ANSWER = 42\n"


def solved(part: str) -> dict[str, bytes]:
    """Returns a student's packages after a part. She has left the given files alone, and keeps a module beside them."""
    files = dict(skeleton())
    for package in packages_of(part):
        written = {f"{package}/{file.name}": file.read_bytes() for file in (ROOT / package).glob("*.py")}
        files |= {path: text for path, text in written.items() if not path.endswith(("__.py", "cli.py", "ment.py"))}
    first = next(
        path for path in files if path.startswith(f"{packages_of(part)[-1]}/") and files[path] != skeleton()[path]
    )
    return files | {first: files[first] + b"\nimport my_helper\n", "my_helper.py": HELPER}


def below(folder: str, files: dict[str, bytes]) -> dict[str, bytes]:
    return {f"{folder}/{path}": text for path, text in files.items()}


def committed(folder: Path, files: dict[str, bytes]) -> Path:
    make_folder(folder, files)
    for arguments in (["init", "-q"], ["add", "-A"], ["commit", "-q", "-m", "hand in"]):
        subprocess.run(["git", *arguments], cwd=folder, env=GIT, check=True)
    return folder


def packings(part: str, folder: Path) -> dict[str, Path]:
    """Packs the solved part in each way, for a student of that name. The lab itself is `folder`/lab."""
    files = solved(part)
    lab, out = make_folder(folder / "lab", files), make_folder(folder / "class", {".keep": b""})
    worked_in = {
        path: text for path, text in files.items() if path.split("/")[0] in (*packages_of(part), "my_helper.py")
    }
    changed = {path: text for path, text in files.items() if text != skeleton().get(path)}
    clutter = {".venv/lib/raft/raft.py": b"x", "tests/labs/test_2a_x.py": b"x", "raft/__pycache__/raft.pyc": b"\0"}
    write_hand_in(take_folder(lab, parts=[part]), out / "by-check.zip")
    make_zip(out / "folders-worked-in.zip", worked_in)
    make_zip(out / "changed-files.zip", changed)
    make_zip(out / "whole-lab.zip", below("lab", files | clutter))
    make_zip(out / "by-finder.zip", below("lab", worked_in) | below("__MACOSX/lab", dict.fromkeys(worked_in, b"\0")))
    make_zip(out / "by-powershell.zip", {path.replace("/", "\\"): text for path, text in worked_in.items()})
    make_tar(out / "by-tar.tar.gz", below(".", changed), "w:gz")
    make_zip(make_folder(out / "zip-in-a-folder", {"notes.txt": b""}) / "lab.zip", changed)
    committed(out / "repository", changed)
    return {path.name: path for path in out.iterdir() if path.name != ".keep"}


def used_by(part: str, files: dict[str, bytes]) -> dict[str, bytes]:
    modules = imported_modules(packages_of(part), as_run(files))
    return {path: text for path, text in as_run(files).items() if module_of(path) in modules}


@pytest.mark.parametrize("part", PARTS)
def test_each_way_of_packing_runs_the_code_that_was_checked(part, tmp_path):
    ways = packings(part, tmp_path)
    checked = used_by(part, take_folder(tmp_path / "lab", parts=[part]).files)
    assert checked["my_helper.py"] == HELPER
    unpacked = make_zip(tmp_path / "class.zip", below("ann", solved(part)) | below("bo", solved(part)))
    taken = take_all([str(tmp_path / "class"), str(unpacked)], parts=[part])
    assert len(taken) == len(ways) + 2
    for each in taken:
        assert used_by(part, each.result.files) == checked, each.original


def test_given_files_come_from_the_skeleton_and_never_from_the_reference(tmp_path):
    (taken,) = take_all([str(make_zip(tmp_path / "s.zip", {"kvraft/server.py": b""}))], parts=["3A"])
    files = as_run(taken.result.files)
    assert "raft/raft.py" in given_paths(taken.result.files)
    assert b"raise NotImplementedError" in files["raft/raft.py"]
    assert {path for path in files if files[path] != skeleton()[path]} == {"kvraft/server.py"}
    [note] = taken.result.notes
    assert "kvraft/clerk.py" in note
    assert " raft/" not in note


def test_a_given_file_that_nothing_imports_is_not_added(tmp_path):
    files = {"raft/__init__.py": b"from raft.node import Raft\n", "raft/node.py": b""}
    assert submission(make_zip(tmp_path / "s.zip", files)).files == files


def test_a_file_that_was_not_committed_is_named(tmp_path):
    lab = committed(tmp_path / "lab", {"raft/__init__.py": b"import raft.log\n"})
    assert uncommitted(lab, take_folder(lab), ["2A"]) == []
    make_folder(lab, {"raft/log.py": b""})
    assert uncommitted(lab, take_folder(lab), ["2A"]) == ["raft/log.py"]


def test_a_hand_in_must_be_a_zip(tmp_path):
    make_folder(tmp_path, solved("3A"))
    done = CliRunner().invoke(
        app, ["check", str(tmp_path), "--parts", "3A", "--hand-in", str(tmp_path / "raft/raft.py")]
    )
    assert "must end in .zip" in str(done.exception)
    assert (tmp_path / "raft/raft.py").read_bytes() == skeleton()["raft/raft.py"]


# ------------------------------------------------------------------ in a student's lab, and on Gradescope


@pytest.fixture(scope="module")
def autograder(tmp_path_factory) -> Path:
    root = tmp_path_factory.mktemp("autograder")
    make_folder(root, {"course.toml": b"runs = 1\n", "secret": b"0123456789abcdef"})
    settings = AutograderSettings(parts=("3A",), allow_unsandboxed=True)
    zipfile.ZipFile(
        io.BytesIO(autograder_zip(load_course(root / "course.toml"), root / "secret", settings))
    ).extractall(root / "source")
    copy_bytecode(root / "source" / "raftlab")
    return root


def run_in(tree: Path, *arguments: str | Path) -> str:
    environment = {**os.environ, "PYTHONPATH": str(tree)}
    done = subprocess.run([sys.executable, *arguments], cwd=tree, env=environment, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


DIGESTS = """
import sys
from tester.instructor.roster.downloads.read_download import take_all
print([each.result.digest for part in sys.argv[2:] for each in take_all([f"{sys.argv[1]}/{part}/class"], parts=[part])])
"""
DIGESTS_OF_FOLDERS = """
import sys
from pathlib import Path
import tester.cli  # in the full package, this supplies the starter code
from tester.course.submission.read_submission import take_folder
folders = [(part, Path(sys.argv[1], part, name)) for part in sys.argv[2:] for name in ("lab", "class/repository")]
print([take_folder(folder, parts=[part]).digest for part, folder in folders])
"""


@pytest.mark.weekly
def test_gradescope_and_a_students_lab_choose_the_same_files_for_every_part(autograder, tmp_path):
    for part in PARTS:
        packings(part, tmp_path / part)
    trees = ROOT, autograder / "source" / "raftlab", install_harness(students_lab(tmp_path / "lab"), tmp_path / "site")
    assert len({run_in(tree, "-c", DIGESTS, tmp_path, *PARTS) for tree in trees[:2]}) == 1
    assert len({run_in(tree, "-c", DIGESTS_OF_FOLDERS, tmp_path, *PARTS) for tree in trees}) == 1


def test_check_grade_and_gradescope_give_the_same_points(autograder, tmp_path):
    lab = make_folder(students_lab(tmp_path / "tree"), solved("3A"))
    said = run_in(lab, "-m", "tester", "check", "--parts", "3A", "--runs", "1", "--hand-in", "hand-in.zip")
    assert "85 of 85 points" in said
    assert own_files(submission(lab / "hand-in.zip").files) == solved("3A")

    shutil.rmtree(autograder / "submission", ignore_errors=True)
    zipfile.ZipFile(packings("3A", tmp_path)["changed-files.zip"]).extractall(autograder / "submission")
    environment = {**os.environ, "AUTOGRADER_ROOT": str(autograder), "AUTOGRADER_PYTHON": sys.executable}
    subprocess.run(["bash", autograder / "source" / "run_autograder"], env=environment, check=True)
    assert json.loads((autograder / "results" / "results.json").read_bytes())["score"] == 85

    options = ["--parts", "3A", "--runs", "1", "--hidden-seed-file", str(autograder / "secret"), "--allow-unsandboxed"]
    work = str(tmp_path / "class" / "folders-worked-in.zip")
    assert CliRunner().invoke(app, ["grade", work, *options, "--out", str(tmp_path / "grades")]).exit_code == 0
    [graded] = json.loads((tmp_path / "grades" / "class.json").read_bytes())["submissions"].values()
    assert graded["score"] == 85
