"""`tester release`: nothing gets out by accident, and nothing is written over."""

from __future__ import annotations

import ast
import dataclasses
import errno
import json
import os
import shutil
import subprocess
import tomllib
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import msgspec
import pytest
from typer.testing import CliRunner

from labrpc.errors import UsageError
from raftlab.labs import MARKER
from tester.cli import app
from tester.course.update.released_copies import COPIES
from tester.instructor.release.release_rules import FILE, load_manifest
from tester.instructor.release.skeleton_files import starter_code
from tester.instructor.release.solution_lines import SUBSTANTIAL, leaks, secret_lines
from tester.instructor.release.students_pyproject import constraints, pyproject
from tester.instructor.release.students_tree import whole_release, without_dead_links
from tester.instructor.samples import mutants
from tests.harness.conftest import ROOT
from tests.harness.students_labs import files_in, plain_release, unpacked
from tests.harness.tester.instructor.release.tree_checks import mentions, missing_modules, strangers
from tests.harness.verdicts import golden

OF_NO_BYTES = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"


@pytest.fixture(scope="module")
def manifest():
    return load_manifest(ROOT.resolve())


@pytest.fixture(scope="module")
def made():
    return unpacked().files


@pytest.fixture
def tree(made):
    """The student's tree, to be spoilt."""
    return dict(made)


@pytest.fixture(scope="module")
def secret(manifest):
    return secret_lines(manifest)


@pytest.fixture(scope="module")
def copied(manifest, tmp_path_factory) -> Path:
    """A read-only copy of the project."""
    folder = tmp_path_factory.mktemp("project")
    for file in manifest.files:
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(ROOT / file, folder / file).chmod(0o444)
    return folder


@pytest.fixture
def project(copied, tmp_path) -> Path:
    """A copy of the project, to be changed. Its files are hard links, so edit them only with `change`."""
    return shutil.copytree(copied, tmp_path / "project", copy_function=os.link)


def change(file: Path, before: str, after: str) -> None:
    text = file.read_text()
    assert before in text
    file.unlink()
    file.write_text(text.replace(before, after, 1))


# ------------------------------------------------------------------ release.toml decides


@pytest.mark.slow
def test_the_copy_is_a_project_like_this_one(project, manifest):
    assert load_manifest(project).files == manifest.files


@pytest.mark.slow
@pytest.mark.parametrize(
    "file",
    ["notes.md", "tester/new_room/module.py", "labrpc/data.bin", "docs/secrets.md", "raft/helper.py", "tests/hard.py"],
)
def test_a_file_that_nobody_decided_on_stops_the_release(project, file):
    (project / file).parent.mkdir(exist_ok=True)
    (project / file).write_text("")
    with pytest.raises(UsageError, match=f"does not say whether students get {file}"):
        load_manifest(project)


@pytest.mark.slow
def test_what_is_no_part_of_the_project_is_to_be_moved_not_given(project):
    (project / "course.toml").write_text("")
    (project / "secret").write_text("of the grading")
    with pytest.raises(UsageError, match=r"students get course\.toml; .* or move the file out of raftlab's folder"):
        load_manifest(project)
    (project / "course.toml").unlink()
    assert "secret" not in load_manifest(project).files


@pytest.mark.slow
@pytest.mark.parametrize("file", ["raft/rules.py", "docs/index.md", "README.md"])
def test_a_file_that_is_gone_stops_the_release(project, file):
    (project / file).unlink()
    with pytest.raises(UsageError, match=f"no file matches {file} any more"):
        load_manifest(project)


@pytest.mark.slow
def test_a_released_file_must_not_be_a_link(project):
    def link(file: str) -> None:
        (project / file).unlink()
        (project / file).symlink_to(ROOT / file)

    link("raft/rules.py")  # students do not have it
    load_manifest(project)
    link("LICENSE")
    with pytest.raises(UsageError, match="LICENSE is a link, but only files can be released"):
        load_manifest(project)


def leave(project: Path, *files: str) -> None:
    for file in files:
        (project / file).parent.mkdir(parents=True, exist_ok=True)
        (project / file).write_text("")


@pytest.mark.slow
def test_what_editors_systems_and_tools_leave_is_no_part_of_the_project(project, manifest):
    leave(
        project,
        ".DS_Store",
        "labrpc/._codec.py",
        "docs/Thumbs.db",
        "docs/desktop.ini",
        "docs/Icon\r",
        ".vscode/settings.json",
        "tester/judge/.idea/x.xml",
        "raftlab.iml",
        "tester/judge/.answers.py.swp",
        "labrpc/wire/codec.py~",
        "labrpc/#codec.py#",
        "labrpc/wire/codec.py.orig",
        "tests/labs/test_2a_election.py.bak",
        ".coverage",
        "htmlcov/index.html",
        ".tox/py312/x",
        "tests/labs/__pycache__/x.pyc",
        ".python-version",
        ".envrc",
        "node_modules/x/index.js",
        ".venv-3.12/lib/x.py",
        ".raftlab/x",
        ".git/config",
        "raftlab.egg-info/PKG-INFO",
    )
    assert load_manifest(project).files == manifest.files


@pytest.mark.slow
@pytest.mark.parametrize("mark", ["pyvenv.cfg", "CACHEDIR.TAG"])
def test_environments_and_caches_of_any_name_are_no_part_of_the_project(project, manifest, mark):
    leave(project, "tests/labs/mine/lib/x.py", f"tests/labs/mine/{mark}")
    assert load_manifest(project).files == manifest.files


@pytest.mark.slow
def test_what_git_ignores_on_this_machine_is_no_part_of_the_project(project, manifest):
    leave(project, "scratch/a/b.py", "docs/todo.txt")
    with pytest.raises(UsageError, match=r"does not say whether students get docs/todo\.txt, scratch/a/b\.py"):
        load_manifest(project)
    subprocess.run(["git", "init", "-q"], cwd=project, check=True)
    (project / ".git" / "info").mkdir(exist_ok=True)
    (project / ".git" / "info" / "exclude").write_text("/scratch/\n/docs/todo.txt\n")
    assert load_manifest(project).files == manifest.files


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after", "complaint"),
    [
        ('    "LICENSE",\n', '    "LICENSE",\n    "LICEN*",\n', "lists LICENSE twice"),
        ('    "raft/log.py",\n', "", "does not say whether students get raft/log.py"),
        ('    "raft/rules.py",\n', '    "raft/rul*.p",\n', "no file matches raft/rul"),
        ('    "kvraft/rpc.py",\n', "", "does not say whether students get kvraft/rpc.py"),
        ("[absence]", "[absence]\nextra = 1", "unknown field `extra`"),
        (
            "tables = [",
            'tables = ["tool.black", ',
            ("names the key tool.black, which no longer exists in pyproject.toml"),
        ),
        ("addopts_without = [", 'addopts_without = ["-q", ', "addopts in pyproject.toml no longer contain -q"),
        ("no_solution = [", "no_solution = [1, ", "expected `str`, got `int`"),
        ("tables =", "tables", "tester/instructor/release/release.toml is not TOML: "),
    ],
    ids=range(9),
)
def test_a_release_toml_that_does_not_fit_is_an_error(project, before, after, complaint):
    change(project / FILE, before, after)
    with pytest.raises(UsageError, match=complaint):
        whole_release(load_manifest(project))


# ------------------------------------------------------------------ nothing of the solution


@pytest.mark.slow
def test_the_lab_is_complete_and_refers_to_nothing_that_it_lacks(manifest, made):
    assert [*strangers(manifest, made), *mentions(manifest, made), *missing_modules(made)] == []


@pytest.mark.slow
def test_each_line_that_the_search_tolerates_is_still_in_a_solution(manifest):
    strict = dataclasses.replace(manifest, absence=msgspec.structs.replace(manifest.absence, lines=[]))
    assert secret_lines(strict).keys() >= {*manifest.absence.lines}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "line"),
    [
        ("docs/glossary.md", "        if self.voted_for not in (None, args.candidate_id):  # 2"),
        ("labrpc/wire/codec.py", "# index = committed_index(self.match_index)"),
        ("tests/labs/test_2b_log.py", "x = sorted(match_index)[len(match_index) - majority(len(match_index))]"),
        ("kvraft/clerk.py", "    # one message may be lost on the way to a leader that is well"),
        (
            "README.md",
            "Note: Seconds without a leader until a server starts an election, chosen at random from this range each "
            "time (§5.2).",
        ),
        ("Makefile", 'self.holder = f"{random.getrandbits(64):016x}"'),
    ],
)
def test_a_line_of_the_solution_anywhere_is_found(secret, made, file, line):
    spoilt = made[file] + f"{line}\n".encode()
    [found, *_] = leaks(secret, {file: spoilt})
    number = spoilt.count(b"\n")
    assert found.startswith(f"{file}:{number} contains a line of the solution (from ")


SKELETONS = ["raft/raft.py", "kvraft/rsm.py", "kvraft/clerk.py", "kvraft/lock.py", "kvraft/server.py"]


@pytest.mark.slow
@pytest.mark.parametrize("file", SKELETONS)
def test_the_reference_in_place_of_a_skeleton_is_found(secret, file):
    found = leaks(secret, {file: (ROOT / file).read_bytes()})
    assert any(f"contains a line of the solution (from {file}" in each for each in found)


@pytest.mark.slow
def test_one_body_that_is_not_cut_is_found(secret, made):
    """Each function that is cut, with the reference's body back in its place."""
    tried = 0
    for file in SKELETONS:
        reference = (ROOT / file).read_text()
        bodies = {node.name: node for node in ast.walk(ast.parse(reference)) if isinstance(node, ast.FunctionDef)}
        for node in ast.walk(ast.parse(made[file])):
            if not isinstance(node, ast.FunctionDef) or b"NotImplementedError" not in ast.unparse(node).encode():
                continue
            lines = made[file].decode().splitlines()
            statements = bodies[node.name].body[ast.get_docstring(bodies[node.name]) is not None :]
            body = reference.splitlines()[statements[0].lineno - 1 : statements[-1].end_lineno]
            lines[node.body[-1].lineno - 1 : node.body[-1].end_lineno] = body
            if max(len(line.strip()) for line in body) >= SUBSTANTIAL:
                assert leaks(secret, {file: "\n".join(lines).encode()}), f"{file}, {node.name}"
                tried += 1
    assert tried >= 9


@pytest.mark.slow
def test_other_solutions_that_are_left_out_are_secret_too(project):
    other = project / "tests" / "harness" / "data" / "other" / "raft" / "raft.py"
    other.parent.mkdir(parents=True)
    other.write_text("def elect(self):\n    self.ballots_of_this_term.clear()\n")
    (project / "kvraft" / "store.proto").write_text("no Python at all")
    change(project / FILE, '    "kvraft/store.py",\n', '    "kvraft/store.*",\n')
    [found] = leaks(secret_lines(load_manifest(project)), {"README.md": b"Then: self.ballots_of_this_term.clear()\n"})
    assert found.startswith("README.md:1 contains a line of the solution (from tests/harness/data/other/raft/raft.py")


@pytest.mark.slow
def test_a_stranger_and_what_is_lacking_are_found(manifest, tree):
    tree["raft/log.py"] = b""
    del tree["kvraft/rpc.py"]
    said = strangers(manifest, tree)
    golden("\n".join(said))
    line = tree["kvraft/clerk.py"].split(b"from kvraft.rpc")[0].count(b"\n") + 1
    assert f"kvraft/clerk.py:{line} imports kvraft.rpc, which is not in the lab" in missing_modules(tree)


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        "see docs/about/architecture.md",
        "`tester.instructor.similar` has",
        "from tests/correct/",
        "raft.rules says",
        "in benchmarks/echo_server.py",
        "tester/instructor/release/release.toml",
        "in {root}",
    ],
)
def test_what_students_do_not_have_is_not_named(manifest, text):
    spoilt = {"labrpc/wire/codec.py": f"x = 1\n# {text.format(root='/home/ann/lab')}\n".encode()}
    [found] = mentions(dataclasses.replace(manifest, root=Path("/home/ann/lab")), spoilt)
    assert found.startswith("labrpc/wire/codec.py:2 mentions ")
    assert (
        mentions(
            manifest, {"labrpc/wire/codec.py": b"# craft.rules, mytests/mutants, raft/raft.py, tester.clusters.run\n"}
        )
        == []
    )


@pytest.mark.slow
@pytest.mark.parametrize(("root", "count"), [("/lab", 0), ("/data", 0), ("/home/an", 0), ("/home/ann", 1)])
def test_only_the_whole_path_of_a_private_checkout_is_a_mention(manifest, root, count):
    tree = {"labrpc/wire/codec.py": b"# tests/labs, /data/log, file:///home/ann/notes\n"}
    assert len(mentions(dataclasses.replace(manifest, root=Path(root)), tree)) == count


@pytest.mark.parametrize(
    "source",
    [
        "import tester.gone",
        "import os, tester.gone as gone",
        "from tester.gone import x",
        "from tester import gone",
        "from tester import (\n    gone,\n)",
        "from tester.gone \\\n    import x",
        "if True: import tester.gone",
    ],
)
def test_an_import_of_what_is_lacking_is_found_however_it_is_written(source):
    tree = {"tester/__init__.py": b"", "tester/a.py": source.encode(), "tester/b.py": b'"import tester.gone"'}
    assert missing_modules(tree) == ["tester/a.py:1 imports tester.gone, which is not in the lab"]


@pytest.mark.slow
def test_nothing_that_a_mutant_changes_is_in_the_tree(tree):
    """The mutants' texts are places where the solution is decided: an account of it that no skeleton has made."""
    texts = {name: content.decode() for name, content in tree.items()}
    known = mutants.load_all(ROOT / mutants.FOLDER)
    assert len(known) > 100
    blocks = [(mutant.name, block.strip()) for mutant in known for block in (mutant.before, mutant.after)]
    leaks = [name for name, block in blocks if len(block) >= 40 and any(block in text for text in texts.values())]
    assert not leaks, " ".join(leaks)


# ------------------------------------------------------------------ what is made


@pytest.mark.slow
def test_no_link_leads_to_what_students_do_not_have(tree):
    pages = {file: content.decode() for file, content in tree.items() if file.endswith(".md")}
    assert [file for file, text in pages.items() if without_dead_links(file, text, tree) != text] == []


def test_only_links_that_are_dead_become_text():
    text = "[a](a.md#x) [b](../b.md) [c](https://x.org/y) [d](#here) ![e](e.svg) [f](sub)\n```\n[b](../b.md)\n```\n"
    assert without_dead_links("docs/page.md", text, {"docs/a.md", "docs/page.md", "docs/sub/x.md"}) == (
        "[a](a.md#x) b [c](https://x.org/y) [d](#here) e [f](sub)\n```\n[b](../b.md)\n```\n"
    )


@pytest.mark.slow
def test_dependencies_are_ours_and_pinned_as_ours(tree):
    made, ours = tomllib.loads(tree["pyproject.toml"].decode()), tomllib.loads((ROOT / "pyproject.toml").read_text())
    assert made["project"]["dependencies"] == ours["project"]["dependencies"]
    assert made["project"]["scripts"] == {"tester": "raftlab:main"}
    assert made["project"]["entry-points"] == ours["project"]["entry-points"]
    assert "optional-dependencies" in ours["project"]
    assert "pytester" in ours["tool"]["pytest"]["ini_options"]["addopts"]
    assert "optional-dependencies" not in made["project"]
    assert "pytester" not in made["tool"]["pytest"]["ini_options"]["addopts"]
    assert made["tool"].keys() == {"pytest", "mypy", "pyright", "ruff", "coverage"}
    pins = tree["constraints.txt"].decode().splitlines()[1:]
    assert set(pins) < set((ROOT / "constraints.txt").read_text().splitlines())
    names = {pin.partition("==")[0].lower() for pin in pins}
    assert {"greenlet", "msgspec", "pytest", "pytest-xdist", "execnet", "rich", "typer", "pluggy"} <= names
    assert not {"hypothesis", "mypy", "playwright"} & names


@pytest.mark.slow
def test_a_lab_does_not_say_that_it_contains_the_solutions(tree):
    made, ours = tomllib.loads(tree["pyproject.toml"].decode()), tomllib.loads((ROOT / "pyproject.toml").read_text())
    assert ["solutions" in str(settings["project"]) for settings in (ours, made)] == [True, False]


def test_toml_that_is_written_says_what_was_read():
    ours = (
        '[project]\nname = "ä \\"x\\""\nkeywords = ["a", "b"]\n[project.urls]\n"a b" = "c"\n[tool.pytest.ini_options]\n'
    )
    ours += 'addopts = ["-q", "-x"]\n'
    rules = {"tables": ["project", "tool"], "without": ["project.keywords"], "addopts_without": ["-x"]}
    made = tomllib.loads(pyproject(ours, rules))
    assert "docs" in made["tool"]["pytest"]["ini_options"].pop("norecursedirs")
    assert made == {
        "project": {"name": 'ä "x"', "urls": {"a b": "c"}},
        "tool": {"pytest": {"ini_options": {"addopts": ["-q"]}}},
    }


def test_only_what_is_needed_is_pinned():
    needed = constraints("# ours\npytest==1\nPygments==2\nmypy==3\n", '[project]\ndependencies = ["pytest>=8"]\n')
    assert needed.splitlines()[1:] == ["Pygments==2", "pytest==1"]


def test_what_only_an_older_python_needs_is_not_looked_for(monkeypatch):
    requires = {"rich": ['backport; python_version < "3.9"']}
    monkeypatch.setattr("importlib.metadata.requires", requires.__getitem__)
    needed = constraints("backport==1\nrich==2\n", '[project]\ndependencies = ["rich"]\n')
    assert needed.splitlines()[1:] == ["rich==2"]


# ------------------------------------------------------------------ the command


@pytest.fixture
def ready_made(monkeypatch):
    """The command writes a tree that is already made, for tests that are not about its contents."""
    monkeypatch.setattr("tester.instructor.release.write_release.checked_release", lambda *_: plain_release())


def command_line(*arguments: str | Path):
    return CliRunner().invoke(app, ["release", *map(str, arguments)])


@pytest.mark.smoke("tester release")
def test_the_command_says_what_it_made_and_what_to_do_next(tmp_path):
    done = command_line(tmp_path / "lab")
    assert done.exit_code == 0, done.output
    files = {path for path in files_in(tmp_path / "lab") if path not in (MARKER, COPIES)}
    tests = sum(file.read_text().count("\ndef test_") for file in (ROOT / "tests" / "labs").glob("*.py"))
    todo = sum(source.count(b"raise NotImplementedError") for source in starter_code(ROOT).values())
    assert f"{len(files)} files, {todo} functions to write, {tests} graded tests" in done.output
    assert "make setup" in done.output
    marker = json.loads((tmp_path / "lab" / MARKER).read_text())
    assert marker["student"] == ["raft", "kvraft", "shardkv", "txnkv", "mapreduce"]
    assert marker["files"].keys() == files


@pytest.mark.weekly
def test_students_have_the_rules_of_their_course(tmp_path):
    course = tmp_path / "mine.toml"
    course.write_text('policy = "fractoin"\n')
    refused = command_line(tmp_path / "lab", "--course", course)
    assert "mine.toml: policy is 'fractoin'" in str(refused.exception)
    assert not (tmp_path / "lab").exists()
    course.write_text('policy = "fraction"\n')
    assert command_line(tmp_path / "lab", "--course", course).exit_code == 0
    assert (tmp_path / "lab" / "course.toml").read_text() == course.read_text()
    assert "course.toml" in json.loads((tmp_path / "lab" / MARKER).read_text())["files"]
    forgotten = command_line(tmp_path / "lab", "--force")
    assert "would be removed, because the new release has no grading rules; give --course" in str(forgotten.exception)
    assert (tmp_path / "lab" / "course.toml").exists()
    (tmp_path / "lab" / "course.toml").unlink()
    assert command_line(tmp_path / "lab", "--force").exit_code == 0


@pytest.mark.slow
def test_what_is_there_already_is_not_written_over(tmp_path, ready_made):
    out = tmp_path / "lab"
    out.mkdir()
    (out / "thesis.txt").write_text("all my work")
    for options in ((), ("--force",)):
        done = command_line(out, *options)
        assert isinstance(done.exception, UsageError)
        assert "neither empty nor an earlier release" in str(done.exception)
    assert [path.name for path in out.iterdir()] == ["thesis.txt"]
    assert "is not a folder" in str(command_line(out / "thesis.txt").exception)


@pytest.mark.parametrize(
    "place", [ROOT, ROOT.parent, ROOT / "out", ROOT / "raft"], ids=["it", "above", "in it", "raft"]
)
def test_the_project_itself_is_no_place_for_a_release(place):
    assert ("raftlab's repository" if ROOT in place.parents else "raftlab's own source code") in str(
        command_line(place, "--force").exception
    )


@pytest.mark.slow
def test_force_replaces_a_release_but_not_what_was_added_or_changed(tmp_path, ready_made):
    out = tmp_path / "lab"
    assert command_line(out).exit_code == 0
    old = json.loads((out / MARKER).read_text())
    (out / "mine.txt").write_text("notes")
    (out / "docs" / "old.md").write_text("an older release had this")
    old["files"]["docs/old.md"] = "d0d7f0a0a8de1a9c3d4d4f0d4ad7e5a2c8a1b0de83a0d8a0f0b7a4f6a5b1b3de"
    (out / MARKER).write_text(json.dumps(old))
    refused = command_line(out, "--force")
    assert "docs/old.md in" in str(refused.exception)
    assert "changed after the release" in str(refused.exception)
    (out / "docs" / "old.md").unlink()
    (out / "tests" / "conftest.py").unlink()
    assert command_line(out, "--force").exit_code == 0
    assert (out / "mine.txt").read_text() == "notes"
    assert (out / "tests" / "conftest.py").exists()
    (out / "raft" / "raft.py").write_text("a student's own")
    assert "raft/raft.py in" in str(command_line(out, "--force").exception)
    assert (out / "raft" / "raft.py").read_text() == "a student's own"


@pytest.mark.slow
def test_a_full_disk_leaves_the_earlier_release(tmp_path, monkeypatch, ready_made):
    out = tmp_path / "lab"
    assert command_line(out).exit_code == 0
    before = {path: path.read_bytes() for path in out.rglob("*") if path.is_file()}

    def full(path: Path, content: bytes) -> int:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), str(path))

    with monkeypatch.context() as disk:
        disk.setattr(Path, "write_bytes", full)
        assert "lab cannot be written: [Errno 28]" in str(command_line(out, "--force").exception)
    assert {path: path.read_bytes() for path in out.rglob("*") if path.is_file()} == before
    assert command_line(out, "--force").exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize("moved", [0, 1, 40, -1], ids=["no file", "one file", "some files", "all but the marker"])
def test_an_interrupted_release_can_be_repeated(tmp_path, monkeypatch, ready_made, moved):
    monkeypatch.setattr("tester.course.update.marker.time", SimpleNamespace(time=lambda: 0))
    assert command_line(tmp_path / "whole").exit_code == 0
    whole = files_in(tmp_path / "whole")
    steps, move = iter(range(moved % len(whole))), shutil.move

    def move_until_killed(source, target):
        if next(steps, None) is None:
            dying.setattr(shutil, "rmtree", lambda *_, **__: None)  # a killed process does not tidy up
            raise KeyboardInterrupt
        move(source, target)

    with monkeypatch.context() as dying:
        dying.setattr(shutil, "move", move_until_killed)
        assert command_line(tmp_path / "lab").exit_code != 0

    assert command_line(tmp_path / "lab").exit_code == 0
    assert files_in(tmp_path / "lab") == whole


@pytest.mark.slow
def test_files_of_an_older_release_go(tmp_path, ready_made):
    out = tmp_path / "lab"
    assert command_line(out).exit_code == 0
    marker = json.loads((out / MARKER).read_text())
    (out / "old").mkdir()
    (out / "old" / "part.py").write_text("")
    marker["files"]["old/part.py"] = OF_NO_BYTES
    (out / MARKER).write_text(json.dumps(marker))
    assert command_line(out, "--force").exit_code == 0
    assert not (out / "old").exists()


@pytest.mark.slow
@pytest.mark.parametrize("path", ["../outside.txt", "/etc/hostname", "raft/../../outside.txt"])
def test_a_marker_cannot_have_other_files_removed(tmp_path, path, ready_made):
    out = tmp_path / "lab"
    out.mkdir()
    (tmp_path / "outside.txt").write_text("")
    (out / MARKER).write_text(json.dumps({"format": "raftlab-release", "version": 1, "files": {path: OF_NO_BYTES}}))
    assert "nor an earlier release" in str(command_line(out, "--force").exception)
    assert (tmp_path / "outside.txt").exists()


@pytest.fixture
def git(tmp_path, monkeypatch) -> Callable[..., str]:
    """Git in the released tree, as where it knows nobody."""
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", "/dev/null")
    monkeypatch.setenv("GIT_CONFIG_SYSTEM", "/dev/null")

    def run(*arguments: str) -> str:
        command = ["git", *arguments]
        return subprocess.run(command, cwd=tmp_path / "lab", capture_output=True, text=True, check=True).stdout

    return run


@pytest.mark.slow
def test_git_has_the_release_as_its_first_commit_and_the_next_as_another(tmp_path, git, ready_made):
    out = tmp_path / "lab"
    assert "committed as" in command_line(out, "--git").output
    assert git("status", "--porcelain") == ""
    assert git("log", "--format=%an %s").splitlines() == ["raftlab The lab, as it is handed out"]
    assert len(git("ls-files").splitlines()) == len(json.loads((out / MARKER).read_text())["files"]) + 1
    assert "nothing has changed" in command_line(out, "--git", "--force").output
    git("-c", "user.name=a", "-c", "user.email=b", "rm", "-q", "LICENSE")
    git("-c", "user.name=a", "-c", "user.email=b", "commit", "-q", "-m", "no licence")
    assert "committed as" in command_line(out, "--git", "--force").output
    assert len(git("log", "--format=%s").splitlines()) == 3


@pytest.mark.slow
def test_of_what_lies_in_a_release_the_next_commits_only_its_own(tmp_path, git, ready_made):
    out = tmp_path / "lab"
    assert "committed as" in command_line(out, "--git").output
    marker = json.loads((out / MARKER).read_text())
    marker["files"]["old.md"] = OF_NO_BYTES
    (out / MARKER).write_text(json.dumps(marker))
    (out / "old.md").write_text("")
    git("add", "-A")
    git("-c", "user.name=a", "-c", "user.email=b", "commit", "-q", "-m", "an older release")
    leave(out, "notes.txt", "plan.txt")
    git("add", "plan.txt")
    assert "committed as" in command_line(out, "--git", "--force").output
    assert git("show", "--format=", "--name-status").split() == ["D", "old.md", "M", MARKER]
    assert git("status", "--porcelain").splitlines() == ["?? notes.txt", "?? plan.txt"]


@pytest.mark.slow
def test_a_tree_that_fails_its_checks_is_not_written(tmp_path, monkeypatch):
    leaking = {**starter_code(ROOT), "raft/raft.py": (ROOT / "raft" / "raft.py").read_bytes()}
    monkeypatch.setattr("tester.instructor.release.students_tree.starter_code", lambda _: leaking)
    done = command_line(tmp_path / "lab")
    assert "contains a line of the solution" in str(done.exception)
    assert not (tmp_path / "lab").exists()
