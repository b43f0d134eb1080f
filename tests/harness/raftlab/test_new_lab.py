"""A student's first day in a lab that `tester new` has made."""

from __future__ import annotations

import importlib
import json
import re
import shutil
import sys
import typing
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from labrpc.errors import UsageError
from raftlab import new
from raftlab.labs import HARNESS, WHEELS, is_small_lab
from tester.base.harness_version import harness_warning
from tester.course.update.apply import write_lab
from tester.instructor.release.harness_wheel import with_wheel
from tests.harness.docs.documents import ROOT, run
from tests.harness.raftlab.handout_0 import follow_handout_0
from tests.harness.report_reading import flattened
from tests.harness.students_labs import files_in, plain_release, students_lab, unpacked, update_to


@pytest.fixture(scope="module")
def release():
    return unpacked()


@pytest.fixture(scope="module")
def files():
    return plain_release().files


@pytest.fixture
def lab(tmp_path, monkeypatch) -> Path:
    monkeypatch.setenv("RAFTLAB_CHECKED", "")
    return students_lab(tmp_path / "lab")


@pytest.mark.slow
def test_it_has_few_files_and_no_harness(lab, files):
    assert is_small_lab(lab)
    assert len(files) <= 150
    assert not [package for package in HARNESS if (lab / package).exists()]
    assert harness_warning(lab) == ""


# ------------------------------------------------------------------ other versions


def lab_of(release, folder: Path, file: str, old: bytes, changed: bytes) -> Path:
    content, count = re.subn(old, changed, release.files[file], count=1)
    assert count == 1
    write_lab(folder, with_wheel(replace(release, files={**release.files, file: content})))
    return folder


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        ("pyproject.toml", rb'version = ".*"', b'version = "0.0.9"'),
        ("labrpc/simulation/network.py", b"import", b"import "),
    ],
    ids=["an older version", "another build"],
)
def test_a_lab_of_another_harness_gets_a_warning_until_it_is_updated(release, lab, tmp_path, monkeypatch, change):
    other = lab_of(release, tmp_path / "other", *change)
    (other / "raft/raft.py").write_text("mine = True")
    assert "pip install" in harness_warning(other)

    update_to(other, plain_release())

    monkeypatch.setenv("RAFTLAB_CHECKED", "")
    assert harness_warning(other) == ""
    assert {path.relative_to(other) for path in other.rglob("*")} == {path.relative_to(lab) for path in lab.rglob("*")}
    assert (other / "raft/raft.py").read_text() == "mine = True"


@pytest.mark.slow
@pytest.mark.parametrize("lost", [WHEELS, "release.json"])
def test_an_update_restores_what_a_copy_has_lost(lab, lost):
    files = files_in(lab)
    shutil.move(lab / lost, lab.parent)
    assert is_small_lab(lab)
    update_to(lab, plain_release())
    assert files_in(lab) == files


@pytest.mark.slow
def test_a_lab_of_a_newer_harness_is_refused_with_the_remedy(release, tmp_path):
    newer = lab_of(release, tmp_path / "newer", "pyproject.toml", rb'version = ".*"', b'version = "0.100.0"')
    with pytest.raises(UsageError, match="pip install") as refused:
        harness_warning(newer)
    for command, expected in (("pytest -m 2A", 4), ("tester check", 2)):
        printed, code = run(ROOT, command, folder=newer)
        assert (code, str(refused.value) in printed) == (expected, True)


def lab_of_version(release, folder: Path, version: str) -> Path:
    return lab_of(release, folder, "pyproject.toml", rb'version = ".*"', f'version = "{version}"'.encode())


@pytest.mark.slow
def test_versions_of_the_lab_and_the_harness_are_compared_as_numbers(release, tmp_path, monkeypatch):
    monkeypatch.setenv("RAFTLAB_CHECKED", "")
    older, newer = (lab_of_version(release, tmp_path / version, version) for version in ("0.9.0", "0.10.0"))

    monkeypatch.setattr("tester.base.harness_version.INSTALLED", newer)
    assert "made for raftlab 0.9.0, but 0.10.0 is installed" in harness_warning(older)

    monkeypatch.setattr("tester.base.harness_version.INSTALLED", older)
    with pytest.raises(UsageError, match=r"needs raftlab 0\.10\.0, but 0\.9\.0 is installed"):
        harness_warning(newer)


@pytest.mark.slow
def test_an_edited_pyproject_gets_the_new_version_with_the_new_wheel(release, lab, tmp_path):
    older, edit = lab_of_version(release, tmp_path / "older", "0.0.9"), b'[tool.mine]\nversion = "1"\n'
    (older / "pyproject.toml").write_bytes(edit + (older / "pyproject.toml").read_bytes())

    update_to(older, plain_release())

    assert (older / "pyproject.toml").read_bytes() == edit + (lab / "pyproject.toml").read_bytes()
    assert not (older / "pyproject.toml.new").exists()
    assert harness_warning(older) == ""


@pytest.mark.slow
@pytest.mark.parametrize("version", ["0.0.9", "0.9.0", "0.100.0"])
def test_another_wheel_beside_the_labs_own_causes_no_warning(lab, version):
    (lab / WHEELS / f"raftlab-{version}+students.r0-py3-none-any.whl").touch()
    assert harness_warning(lab) == ""


@pytest.mark.slow
def test_the_newer_wheel_counts_in_a_lab_that_was_copied_over_an_older_one(release, tmp_path, monkeypatch):
    for version in ("0.9.0", "0.10.0"):
        shutil.copytree(lab_of_version(release, tmp_path / version, version), tmp_path / "lab", dirs_exist_ok=True)
    [newer_wheel] = (tmp_path / "lab" / WHEELS).glob("raftlab-0.10.0+*.whl")
    environment = Mock()
    monkeypatch.setattr(new, "run", lambda *_, **__: "")

    new._write_lab(tmp_path / "lab", environment)

    environment.pip_install.assert_called_with("--no-deps", str(newer_wheel))


@pytest.mark.parametrize("place", [ROOT / "lab", ROOT.parent, Path(sys.executable)], ids=["inside", "full", "a file"])
def test_a_wrong_folder_is_refused_before_anything_is_installed(place, monkeypatch):
    monkeypatch.setattr(sys, "argv", ["new", str(place)])
    monkeypatch.setattr(new.Environment, "set_up", pytest.fail)
    with pytest.raises(SystemExit, match="2"):
        new.main()


@pytest.mark.slow
def test_students_commands_use_the_labs_code_and_tests_and_others_do_not(lab):
    (lab / "tests/labs/test_2a_election.py").write_text(
        "from tester.parts import part\n\n@part('2A', points=7)\n"
        "def test_mine(raft_cluster):\n    raft_cluster(servers=3).one_leader()\n"
    )
    checked, _ = run(ROOT, "tester check --parts 2A --runs 1 -n 1", folder=lab)
    assert "0 of 7 points" in checked
    assert "raft/raft.py" in checked
    assert "rule is-implemented" in flattened(
        run(ROOT, "python -m tester replay test_mine --seed 1", folder=lab / "docs")[0]
    )
    assert run(ROOT, "python -m tester new ../second", folder=lab)[1] == 0
    assert "test_initial_election" in (lab.parent / "second/tests/labs/test_2a_election.py").read_text()


# ------------------------------------------------------------------ types


def given_handlers(files):
    """(name in a call, class of the argument, class of the reply), by the skeletons and the reference's annotations."""
    for file, content in files.items():
        for name in re.findall(r"@rpc\n    def (\w+)", content.decode()) if re.fullmatch(r"\w+/\w+\.py", file) else ():
            module = importlib.import_module(file.removesuffix(".py").replace("/", "."))
            [server] = [each for each in map(vars(module).get, module.__all__) if hasattr(each, "service_name")]
            yield f"{server.service_name}.{name}", *typing.get_type_hints(getattr(server, name)).values()


@pytest.mark.weekly
@pytest.mark.parametrize("checker", ["mypy", "pyright"])
def test_a_type_checker_finds_only_the_misspelt_field_of_each_reply(lab, files, checker):
    lines = ["from typing import assert_type", "from labrpc import AsyncClientEnd"]
    for number, (method, *classes) in enumerate(given_handlers(files)):
        lines += [f"from {each.__module__} import {each.__name__}" for each in classes]
        lines.append(f"async def use_{number}(end: AsyncClientEnd, args: {classes[0].__name__}) -> None:")
        for call in ("end.call", "await end.acall"):
            lines.append(f"    if reply := {call}({method!r}, args, timeout=1):")
            lines += [f"        assert_type(reply, {classes[1].__name__})", "        print(reply.misspelt)"]
        lines.append("    print(end.call('Mine.method', args))")
    (lab / "uses.py").write_text("\n".join(lines))
    expected = [("uses.py", number) for number, line in enumerate(lines, 1) if "misspelt" in line]
    assert len(expected) >= 16

    if checker == "mypy":
        printed, _ = run(ROOT, "mypy . --output json", folder=lab)
        found = [(each["file"], each["line"]) for each in map(json.loads, printed.splitlines())]
    else:
        printed, _ = run(ROOT, f"pyright --outputjson --pythonpath {sys.executable}", folder=lab)
        problems = json.loads(printed)["generalDiagnostics"]
        found = [(Path(each["file"]).name, each["range"]["start"]["line"] + 1) for each in problems]
    assert found == expected, printed


# ------------------------------------------------------------------ handouts


@pytest.mark.slow
def test_handout_0_leads_to_a_passing_test(lab, run_pytest):
    follow_handout_0(lab)

    result = run_pytest("-k", "test_initial_election or test_re_election", "--runs=3", f"--solution={lab}", "-rp")

    result.assert_outcomes(passed=3, failed=3, warnings=0)
    result.stdout.fnmatch_lines(["PASSED *test_initial_election*"] * 3)


@pytest.mark.slow
def test_all_pages_begin_with_the_same_part(files):
    pages = files["README.md"], files["docs/handouts/0.md"], (ROOT / "README.md").read_bytes()
    assert {part for page in pages for part in re.findall(rb"pytest -m (\w+)", page)} == {b"2A"}
