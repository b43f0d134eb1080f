"""The simulator installs without the solutions, beside a project whose own package is named `raft`."""

from __future__ import annotations

import re
import shlex
import shutil
import sys
import zipfile
from email import message_from_bytes
from pathlib import Path

import pytest

from raftlab.labs import HARNESS, INSTALL
from raftlab.leftovers import SOLUTIONS, leftovers_in
from tester.base.material import MATERIAL, SIMULATOR_ONLY
from tester.cli import COMMANDS
from tester.instructor.release.release_rules import load_manifest
from tester.instructor.release.solution_lines import leaks, secret_lines
from tester.parts import LAB_PACKAGES
from tests.harness.conftest import ROOT
from tests.harness.docs.documents import DOCS, blocks_of, check
from tests.harness.raftlab.test_packages import built, files_in, project, run, uv  # noqa: F401

GUIDES = DOCS / "simulator"
EXAMPLE = DOCS / "examples" / "own_servers"

OWN_SETTINGS = """
[build-system]
requires = ["setuptools"]
build-backend = "setuptools.build_meta"

[project]
name = "mine"
version = "1"
"""


@pytest.fixture(scope="module")
def wheel(request) -> Path:
    """The simulator's wheel. It is built from a clone that is full of left-overs."""
    folder: Path = request.getfixturevalue("built").with_name("simulator")
    uv("build", "-q", "--wheel", "-o", folder, "simulator", folder=request.getfixturevalue("project"))
    return next(folder.glob("*.whl"))


@pytest.fixture(scope="module")
def whole_wheel(request) -> Path:
    return next(request.getfixturevalue("built").glob("*.whl"))


@pytest.fixture
def clone(request) -> Path:
    return request.getfixturevalue("project")


def members(wheel: Path) -> dict[str, bytes]:
    """The files of a wheel. Its metadata is below dist-info/."""
    with zipfile.ZipFile(wheel) as archive:
        return {re.sub(r".*\.dist-info/", "dist-info/", name): archive.read(name) for name in archive.namelist()}


class OwnProject:
    """A project with a package `raft` and a test of it, installed as editable in its own environment.

    The environment has raftlab's dependencies already, because pip is slow to install them.
    """

    def __init__(self, folder: Path, layout: str, wheel: Path) -> None:
        self.folder, self.commands = folder, folder / ".venv" / "bin"
        self.package = folder / {"flat": "raft", "src": "src/raft"}[layout]
        self.package.mkdir(parents=True)
        (self.package / "__init__.py").write_text("PORT = 4000\n")
        (folder / "tests").mkdir()
        (folder / "tests/test_port.py").write_text("import raft\n\ndef test_port():\n    assert raft.PORT == 4000\n")
        (folder / "pyproject.toml").write_text(OWN_SETTINGS)
        needed = message_from_bytes(members(wheel)["dist-info/METADATA"]).get_all("Requires-Dist")
        uv("venv", "-q", "--python", sys.executable, folder=folder)
        self.install("uv", "pip", *needed, "-e", ".")
        [self.site] = folder.glob(".venv/lib/*/site-packages")

    def run(self, command: str, *arguments: str | Path, expected: int = 0) -> str:
        # With bytecode, as on a user's machine: an installer must cope with what it has not written itself.
        program = "env", "-u", "PYTHONDONTWRITEBYTECODE", self.commands / command
        return run(*program, *arguments, folder=self.folder, expected=expected)

    def install(self, installer: str, *arguments: str | Path) -> None:
        if installer == "uv":
            uv("pip", "install", "-q", "--python", ".venv", *arguments, folder=self.folder)
        else:
            self.run("pip", "install", "-q", "--no-compile", *arguments)

    def uninstall(self, installer: str) -> None:
        if installer == "uv":
            uv("pip", "uninstall", "-q", "--python", ".venv", "raftlab", folder=self.folder)
        else:
            self.run("pip", "uninstall", "-q", "-y", "raftlab")

    def installed(self) -> dict[str, bytes]:
        """The files of raftlab's packages in the environment, without bytecode."""
        return {
            f"{package}/{path}": content
            for package in (*HARNESS, *SOLUTIONS)
            for path, content in files_in(self.site / package).items()
            if not path.endswith(".pyc")
        }

    def add_office(self) -> None:
        """Adds the guide's server to the package `raft`, and its test to tests/."""
        shutil.copy(EXAMPLE / "tickets.py", self.package / "office.py")
        test = (EXAMPLE / "test_tickets.py").read_text().replace("from tickets", "from raft.office")
        (self.folder / "tests/test_office.py").write_text(test.replace("def test_tickets", "def test_office"))


def code_in(wheel: Path) -> dict[str, bytes]:
    return {path: content for path, content in members(wheel).items() if not path.startswith("dist-info/")}


# ------------------------------------------------------------------ what is in the package


@pytest.mark.slow
def test_it_has_the_whole_packages_harness_and_no_solution(wheel, whole_wheel):
    files, whole = code_in(wheel), code_in(whole_wheel)
    assert {path.partition("/")[0] for path in files} == {*HARNESS}
    assert {path for path, content in files.items() if whole.get(path) != content} == {f"{MATERIAL}/simulator.txt"}
    missing = {path for path in whole.keys() - files if path.partition("/")[0] in HARNESS}
    assert {"/".join(path.split("/")[:2]) for path in missing} == {"tester/instructor", MATERIAL}
    secret = secret_lines(load_manifest(ROOT))
    assert leaks(secret, files) == []
    assert leaks(secret, {"raft/raft.py": whole["raft/raft.py"]})


@pytest.mark.slow
def test_it_has_the_whole_packages_name_version_and_dependencies(wheel, whole_wheel):
    ours, whole = (message_from_bytes(members(file)["dist-info/METADATA"]) for file in (wheel, whole_wheel))
    assert (ours["Name"], ours["Version"]) == (whole["Name"], f"{whole['Version']}+simulator")
    assert ours["Requires-Python"] == whole["Requires-Python"]
    assert ours.get_all("Requires-Dist") == [line for line in whole.get_all("Requires-Dist") if "extra ==" not in line]


@pytest.mark.slow
def test_each_package_describes_itself_and_says_whether_it_has_the_solutions(wheel, whole_wheel):
    ours, whole = (message_from_bytes(members(file)["dist-info/METADATA"]) for file in (wheel, whole_wheel))
    for metadata in (ours, whole):
        assert metadata["Description-Content-Type"] == "text/markdown"
        assert "Framework :: Pytest" in metadata.get_all("Classifier")
        assert "distributed systems" in metadata["Keywords"]
        named_commands = set(re.findall(r"`tester ([\w-]+)", metadata.get_payload()))
        assert set() < named_commands <= {name for commands in COMMANDS.values() for name in commands}
    assert ["solutions" in metadata["Summary"] for metadata in (ours, whole)] == [False, True]
    assert ["contains the solutions" in metadata.get_payload() for metadata in (ours, whole)] == [False, True]


@pytest.mark.weekly
def test_its_source_archive_gives_the_same_wheel(wheel, clone, tmp_path):
    uv("build", "-q", "-o", tmp_path, "simulator", folder=clone)  # builds the wheel from the archive
    assert code_in(next(tmp_path.glob("*.whl"))) == code_in(wheel)


@pytest.mark.weekly
def test_an_editable_installation_is_refused(wheel, clone, tmp_path):
    with pytest.raises(AssertionError, match="leave out -e"):
        uv("pip", "install", "--python", sys.executable, "--target", tmp_path, "-e", "simulator", folder=clone)


# ------------------------------------------------------------------ in a project


@pytest.mark.slow
def test_a_server_in_the_projects_own_raft_is_tested(wheel, tmp_path):
    own = OwnProject(tmp_path, "flat", wheel)
    own.install("uv", wheel)
    own.add_office()

    printed = own.run("pytest", "--seed", "2", expected=1)

    assert "1 failed, 1 passed" in printed
    assert "raft/office.py:14" in printed


@pytest.mark.weekly
@pytest.mark.parametrize("layout", ["flat", "src"])
@pytest.mark.parametrize("source", ["git", "wheel"])
def test_the_guide_works_as_written(source, layout, wheel, clone, tmp_path):
    own = OwnProject(tmp_path, layout, wheel)
    guide = GUIDES / "index.md"
    [line] = re.findall(r"^    pip install (.+)$", guide.read_text(), re.MULTILINE)
    own.install("pip", *(shlex.split(line.replace("URL", clone.as_uri())) if source == "git" else [wheel]))
    assert own.installed() == code_in(wheel)
    for name in ("tickets.py", "test_tickets.py", "test_storm.py", "fix.diff"):
        shutil.copy(EXAMPLE / name, tmp_path)

    blocks = [block for page in (GUIDES / "own-cluster.md", guide) for block in blocks_of(page)]
    activated = {"PATH": f"{own.commands}:/usr/bin:/bin", "PYTHONPATH": "", "PYTEST_ADDOPTS": "-n 0"}
    for block in (block for block in blocks if block.mark == "project"):
        if block.said.endswith("fix.diff"):
            run("git", "apply", "fix.diff", folder=tmp_path)
        check(tmp_path, block, added=activated)

    own.add_office()
    printed = own.run("pytest", "--seed", "2", expected=1)
    assert "1 failed, 3 passed" in printed, "only the copy in raft/ still has the bug"
    assert "raft/office.py:14" in printed


@pytest.mark.weekly
def test_the_grpc_example_needs_only_the_simulator_and_grpcio(wheel, tmp_path):
    folder = Path(shutil.copytree(DOCS / "examples" / "grpc_register", tmp_path / "project"))
    guide = GUIDES / "grpc.md"
    [line] = re.findall(r"^    pip install (.+)$", guide.read_text(), re.MULTILINE)
    uv("venv", "-q", "--python", sys.executable, folder=folder)
    uv("pip", "install", "-q", "--python", ".venv", wheel, *shlex.split(line), folder=folder)

    activated = {"PATH": f"{folder}/.venv/bin:/usr/bin:/bin", "PYTHONPATH": "", "PYTEST_ADDOPTS": "-n 0"}
    for block in (block for block in blocks_of(guide) if block.mark == "project"):
        if block.said.endswith("fix.diff"):
            run("git", "apply", "fix.diff", folder=folder)
        check(folder, block, added=activated)


@pytest.mark.weekly
@pytest.mark.parametrize("installer", ["pip", "uv"])
def test_each_form_replaces_the_other_and_uninstalls_whole(installer, wheel, whole_wheel, tmp_path):
    own = OwnProject(tmp_path, "src", wheel)
    for step in (wheel, whole_wheel, wheel, None, whole_wheel, None):
        if step is None:
            own.uninstall(installer)
        else:
            own.install(installer, step)

        assert own.installed() == ({} if step is None else code_in(step))
        assert len([*own.site.glob("raftlab-*.dist-info")]) == (step is not None)
        assert (own.commands / "kvraft").exists() == (step == whole_wheel)
        assert (own.commands / "tester").exists() == (step is not None)
        if step is not None:
            assert ("+simulator" in own.run("tester", "--version")) == (step == wheel)
        own.run("pytest", "-q", expected=int(step == whole_wheel))


@pytest.mark.weekly
def test_a_folder_that_pip_leaves_behind_is_named_if_it_may_hide_the_project(wheel, whole_wheel, tmp_path):
    own = OwnProject(tmp_path, "flat", wheel)
    own.install("pip", whole_wheel)
    own.run("pytest", expected=1)
    own.install("pip", wheel)

    assert f"raftlab: {own.site / 'raft'} is left" in own.run("pytest", expected=1)

    shutil.rmtree(own.site / "raft")
    assert "raftlab: " not in own.run("pytest")


@pytest.mark.parametrize(
    ("files", "is_left"),
    [
        (["__pycache__/log.pyc", "service/__pycache__/node.pyc"], True),
        (["__pycache__/log.pyc", "__init__.py"], False),
        (["__pycache__/log.pyc", "log.py"], False),
        ([], False),
    ],
    ids=["only bytecode", "a package", "a namespace package", "no folder"],
)
def test_only_a_folder_of_bytecode_is_a_leftover(files, is_left, tmp_path):
    for file in (tmp_path / "raft" / name for name in files):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch()
    assert leftovers_in(tmp_path) == ([tmp_path / "raft"] if is_left else [])


def test_leftovers_of_every_solution_are_looked_for():
    assert sorted(SOLUTIONS) == sorted(LAB_PACKAGES)


# ------------------------------------------------------------------ commands

FAILING = "test_office", "--seed", "2"

WORKING = {
    "hunt": (["--seed", "2", "--seconds", "100", "--no-shrink"], 1, "not linearizable"),
    "replay": (FAILING, 1, "not linearizable"),
    "shrink": ([*FAILING, "--budget", "5runs"], 0, "the shrunk run is in"),
    "failures": ([], 1, "test_office-seed-2"),
    "timeline": ([], 0, "take(1)"),
    "export": (["--out", "run.jsonl"], 0, "run.jsonl"),
    "logs": ([], 0, "the servers printed nothing"),
    "check-history": ([DOCS / "guides" / "history.edn", "--model", "cas-register"], 1, "ILLEGAL"),
    "dialogues": (["2A", "--solution", ROOT, "--runs", "1", "--seed", "1"], 0, "no rule broken"),
}
"""The arguments, the exit code and a piece of the output of each command that needs no reference."""

ABOUT_THE_LAB = (
    ["dialogues", "2A"],
    ["hunt", "2A"],
    ["hunt", "--solution", ROOT],
    ["replay", "test_many_elections", "--seed", "1"],
)


@pytest.fixture(scope="module")
def failed(wheel, tmp_path_factory) -> OwnProject:
    """A project with the simulator, in which a run has failed."""
    own = OwnProject(tmp_path_factory.mktemp("own"), "flat", wheel)
    own.install("uv", wheel)
    own.add_office()
    own.run("pytest", "--seed", "2", expected=1)
    return own


@pytest.mark.weekly
@pytest.mark.parametrize("command", [command for commands in COMMANDS.values() for command in commands])
def test_a_command_works_or_says_how_to_get_the_reference(command, failed):
    arguments, code, shown = WORKING.get(command, ([], 2, SIMULATOR_ONLY))
    assert shown in failed.run("tester", command, *arguments, expected=code)


@pytest.mark.weekly
@pytest.mark.parametrize("arguments", ABOUT_THE_LAB, ids=["dialogues", "a part", "a solution", "a graded test"])
def test_the_projects_raft_is_not_taken_for_a_solution_of_the_lab(arguments, failed):
    assert SIMULATOR_ONLY in failed.run("tester", *arguments, expected=2)


@pytest.mark.weekly
def test_pytest_outside_a_lab_leads_to_the_command_that_makes_one(failed, tmp_path):
    assert "tester new DIR" in run(failed.commands / "pytest", "-m", "2A", folder=tmp_path, expected=4)


@pytest.mark.weekly
def test_a_lab_asks_for_its_own_harness(failed, tmp_path):
    run(sys.executable, "-m", "tester", "new", tmp_path, folder=ROOT)
    assert INSTALL in run(failed.commands / "pytest", "-m", "2A", folder=tmp_path, expected=4)
    assert INSTALL in run(failed.commands / "tester", "check", folder=tmp_path, expected=2)
