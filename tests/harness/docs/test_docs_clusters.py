"""What pages of docs say of clusters, of runs that failed and of changes to the project: each command is run there."""

from __future__ import annotations

import contextlib
import csv
import io
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from types import ModuleType

import pytest

from tests.harness.docs.documents import DOCS, OWN, ROOT, Block, check, commands_of, of_kind, run, settings
from tests.harness.solutions import plant_mutant
from tests.harness.students_labs import copy_bytecode
from tests.harness.waiting import eventually

EXAMPLES = DOCS / "examples"
PROJECT = ("raft", "kvraft", "labrpc", "raftlab", "tester", "tests", "docs", "pyproject.toml")

NOT_COPIED = shutil.ignore_patterns("_build", "*-pytest-*.pyc", "*.pyc.*")
"""Bytecode is copied, except pytest's, which keeps the path of its source, and what is just being written."""


def checkout(tree: Path, *copied: str) -> Path:
    """The project at `tree`: links, but for what is to be `copied`."""
    tree.mkdir(parents=True)
    for name in PROJECT:
        if name in copied:
            shutil.copytree(ROOT / name, tree / name, ignore=NOT_COPIED)
        else:
            (tree / name).symlink_to(ROOT / name)
    return tree


# ------------------------------------------------------------------ the store


@pytest.fixture(scope="module")
def nodes(tmp_path_factory) -> Iterator[str]:
    """Where three nodes of the store are, in this process."""
    pytest.importorskip("grpc", reason="the service needs gRPC: pip install 'raftlab[service]'")
    from tests.harness.kvraft.conftest import LocalCluster

    cluster = LocalCluster(tmp_path_factory.mktemp("cluster"), 3)
    cluster.leader()
    yield ",".join(cluster.peers)
    cluster.close()


@pytest.fixture
def quick_disks(monkeypatch) -> None:
    """Makes the nodes skip their fsyncs. A put that waits for a busy disk is sent again, and then ends with MAYBE."""
    monkeypatch.setattr(os, "fsync", lambda handle: None)


def run_guide(page: str, tmp_path: Path, unused_port) -> str:
    """Runs the bash blocks of a page about the service in one shell, and returns what they print."""
    pytest.importorskip("grpc", reason="the service needs gRPC: pip install 'raftlab[service]'")
    script = "".join(block.text for block in of_kind("bash") if block.page == DOCS / "service" / page)
    for port in (7100, 7101, 7102):
        script = script.replace(f":{port}", f":{unused_port()}")
    (tmp_path / "guide.sh").write_text(script)
    shell = background("bash -e guide.sh", tmp_path, tmp_path / "printed")
    try:
        code = shell.wait(120)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
    printed = (tmp_path / "printed").read_text()
    assert code == 0, printed
    return printed


@pytest.mark.weekly
def test_a_store_of_one_node_is_founded_as_a_page_says(tmp_path, unused_port):
    assert "OK, version 1" in run_guide("operations.md", tmp_path, unused_port)


@pytest.mark.weekly
def test_the_operators_guide_ends_with_a_backup(tmp_path, unused_port):
    printed = run_guide("index.md", tmp_path, unused_port)
    shown = re.findall(r"prints `(.+?)`", (DOCS / "service" / "index.md").read_text())
    assert len(shown) == 3
    assert [line for line in shown if line not in printed] == []


@pytest.mark.weekly
@pytest.mark.parametrize("block", of_kind("console", "cluster"), ids=Block.test_id)
def test_a_client_prints_what_a_page_says(block, nodes, quick_disks, tmp_path):
    assert block.said == "3"
    check(ROOT, block, folder=tmp_path, added={"KVRAFT_NODES": nodes})


@pytest.mark.weekly
@pytest.mark.parametrize("block", of_kind("python", "cluster"), ids=Block.test_id)
def test_a_client_in_python_does_what_a_page_says(block, nodes, quick_disks, monkeypatch):
    monkeypatch.setenv("KVRAFT_NODES", nodes)
    code = block.text.replace("port=9199", "port=0")  # any free port
    with contextlib.redirect_stdout(io.StringIO()) as printed:
        exec(compile(code, str(block), "exec"), ModuleType("page").__dict__)
    following = OWN[OWN.index(block) + 1]
    assert printed.getvalue() == (following.text if following.mark == "printed" else "")


@pytest.mark.weekly
@pytest.mark.parametrize(
    "block", {block.text: block for block in of_kind("console", "nodes")}.values(), ids=Block.test_id
)
def test_nodes_that_are_started_as_a_page_says_make_a_cluster(block, tmp_path, unused_port):
    pytest.importorskip("grpc", reason="the service needs gRPC: pip install 'raftlab[service]'")
    before = OWN[OWN.index(block) - 1]
    if (before.page, before.mark) == (block.page, "files"):
        check(ROOT, before, folder=tmp_path)
    [command] = commands_of(block)
    count = int(block.said)
    addresses = [f"127.0.0.1:{unused_port()}" for _ in range(count)]
    named = ",".join(f"{name}:7000" for name in "abc")
    assert f"--peers {named} " in command.text
    started: list[subprocess.Popen[str]] = []
    try:
        for number in range(count):
            text = command.text.replace(named, ",".join(addresses)).replace("--id 0", f"--id {number}")
            text = text.replace("/var/lib/kvraft", str(tmp_path / f"data-{number}"))
            started.append(background(text, tmp_path, tmp_path / f"{number}.log"))
        options = " ".join(re.findall(r"--(?:token|tls)-\w+ \S+", command.text))
        status = f"kvraft status --nodes {','.join(addresses)} {options}"
        logs = [tmp_path / f"{number}.log" for number in range(count)]
        eventually(lambda: all("listens on" in log.read_text() for log in logs), why=lambda: logs)
        eventually(
            lambda: run(ROOT, status, folder=tmp_path)[1] == 0, why=lambda: run(ROOT, status, folder=tmp_path)[0]
        )
    finally:
        codes = [end(process) for process in started]
    assert codes == [0] * count, (tmp_path / "0.log").read_text()


# ------------------------------------------------------------------ grading on a cluster


@pytest.mark.weekly
def test_a_class_is_graded_on_a_cluster_as_a_page_says(tmp_path, unused_port):
    pytest.importorskip("distributed", reason="Dask is not installed: pip install 'raftlab[grade]'")
    [services] = of_kind("console", "in the background")
    graded = of_kind("console", "dask")
    assert graded
    make_key, scheduler, worker = (command.text for command in commands_of(services))
    assert services.said == "HOST"
    port = unused_port()
    printed, code = run(ROOT, make_key, folder=tmp_path)
    assert code == 0, printed
    printed, code = run(ROOT, "tester new hand-ins/ada", folder=tmp_path)  # nothing is written yet, so runs are short
    assert code == 0, printed
    (tmp_path / "secret").write_text("0123456789abcdef")
    started = [background(f"{scheduler} --host 127.0.0.1 --port {port} --no-dashboard", tmp_path, tmp_path / "0.log")]
    try:
        here = worker.replace("HOST:8786", f"127.0.0.1:{port}") + " --no-dashboard"
        started.append(background(here, tmp_path, tmp_path / "1.log"))
        said = tmp_path / "1.log"
        eventually(lambda: "Registered to" in said.read_text(), why=said.read_text)
        for block in graded:
            in_one_shell = " && ".join(command.text for command in commands_of(block))
            text = in_one_shell.replace("HOST:8786", f"127.0.0.1:{port}") + " --runs 1 --allow-unsandboxed"
            printed, code = run(ROOT, text, folder=tmp_path)
            assert code == 0, printed
            assert "│ ada " in printed
            assert "not implemented yet" in " ".join(printed.replace("│", " ").split())
        assert (tmp_path / "grades" / "submissions" / "ada" / "report.html").exists()
    finally:
        for process in reversed(started):
            end(process)


# ------------------------------------------------------------------ runs that failed, and changes


@pytest.fixture(scope="module")
def failed(tmp_path_factory) -> Path:
    """A lab in which the run of the `failed` block has failed."""
    [block] = of_kind("console", "failed")
    mutant, test, seed = (each.strip() for each in block.said.split(","))
    tree = checkout(tmp_path_factory.mktemp("failed") / "lab")
    plant_mutant(mutant, tree / "planted")
    printed, code = run(tree, f"pytest -p no:cacheprovider -k {test} --seed {seed} --solution planted")
    assert code == 1, printed
    return tree


@pytest.mark.weekly
@pytest.mark.skipif(not shutil.which("jq"), reason="there is no jq here")
def test_what_a_page_says_of_a_run_that_failed(failed):
    [block] = of_kind("console", "failed")
    check(failed, block)


@pytest.mark.weekly
def test_the_lines_that_the_journal_s_page_shows_are_those_of_its_run(failed):
    shown = [line for block in of_kind("json") if block.page.name == "journal.md" for line in block.text.splitlines()]

    head, *events = run(failed, "tester export --out -")[0].splitlines()

    assert head.startswith(shown[0].removesuffix("null}"))
    assert [event for event in events if event in shown] == shown[1:]


@pytest.mark.weekly
def test_the_autograder_can_be_tried_as_a_page_says(tmp_path):
    [block] = of_kind("console", "gradescope")
    folder = Path(shutil.copytree(EXAMPLES / "term", tmp_path / "course"))
    (folder / "secret").write_text("0123456789abcdef")
    check(ROOT, block, folder=folder)


@pytest.mark.weekly
@pytest.mark.parametrize("block", of_kind("console", "example"), ids=Block.test_id)
def test_a_worked_example_does_what_its_page_says(block, tmp_path):
    tree = checkout(tmp_path / "project", "labrpc", "tester", "tests")
    for name in (each.strip() for each in block.said.split(",")):
        if name.endswith(".diff"):
            applied = run(tree, f"git apply --unsafe-paths --directory={tree} {EXAMPLES / name}", folder=tmp_path)
            assert applied[1] == 0, f"{name} does not fit the project any more: {applied[0]}"
        else:
            shutil.copy(EXAMPLES / name, tree / "tests" / "labs")
    check(tree, block)


@pytest.mark.weekly
def test_a_courses_own_test_and_rule_are_followed_through_every_command(tmp_path):
    [block] = (block for block in of_kind("console", "course") if block.said != "own_part")
    course = Path(shutil.copytree(EXAMPLES / block.said, tmp_path / "course"))
    check(ROOT, block, folder=course)
    test = "tests/labs/test_2b_ours.py"
    assert (course / "lab" / test).read_bytes() == (course / test).read_bytes()
    assert "a second after all servers had applied it" in (course / "grades/submissions/bob/report.html").read_text()

    root = tmp_path / "autograder"
    shutil.unpack_archive(course / "autograder.zip", root / "source")
    copy_bytecode(root / "source" / "raftlab")
    shutil.copytree(ROOT / "raft", root / "submission" / "raft")
    shutil.rmtree(course)
    places = {"AUTOGRADER_ROOT": str(root), "AUTOGRADER_PYTHON": sys.executable}
    printed, _ = run(root, "bash source/run_autograder", added=places)
    tests = json.loads((root / "results" / "results.json").read_text())["tests"]
    assert [test["score"] for test in tests if "test_no_old_entries" in test["name"]] == [10], printed
    assert sum(test["score"] for test in tests) == 100


RELEASE_AND_GRADE_7A = """\
$ tester release lab --course course.toml
…
students get these files of yours; raftlab cannot recognise private notes, so read the list:
  course.toml (no copy of private text found)
  docs/handouts/7a.md (no copy of private text found)
  quorum/__init__.py (no copy of private text found)
  tests/labs/test_7a_register.py (no copy of private text found)
…
$ (cd lab && tester check --parts 7A --runs 1 -n 1 || true)
…
…Client.write is not implemented yet; 7A: store the value on a majority, under a newer version…
…
$ mkdir -p hand-ins/ann && cp -r quorum hand-ins/ann
$ tester grade hand-ins --course course.toml --parts 7A --runs 2 --hidden-seed-file secret --out grades
…
…ann…30…30…
…
$ tester gradescope --course course.toml --parts 7A --runs 1 --hidden-seed-file secret
each test runs once (set by --runs)
…
on Gradescope, set Autograder Points to 30, the time limit to 10 minutes, and the number of CPUs to 0.5
autograder.zip: … MB; it contains your secret, so show it to nobody
"""
"""The further commands for a course's own part. The page only says that they are like those of its first example."""


@pytest.mark.weekly
def test_a_courses_own_part_is_followed_through_every_command(tmp_path):
    [block] = (block for block in of_kind("console", "course") if block.said == "own_part")
    course = Path(shutil.copytree(EXAMPLES / block.said, tmp_path / "course"))
    check(ROOT, replace(block, text=block.text + RELEASE_AND_GRADE_7A), folder=course)

    root = tmp_path / "autograder"
    shutil.unpack_archive(course / "autograder.zip", root / "source")
    assert not list(root.rglob("quorum"))
    copy_bytecode(root / "source" / "raftlab")
    # A submission with a mistake, which brings a course and tests of its own.
    shutil.copytree(EXAMPLES / block.said, root / "submission")
    code = root / "submission" / "quorum" / "__init__.py"
    code.write_text(code.read_text().replace("self.disk.save(offered)", "pass"))
    (root / "submission" / "tests" / "labs" / "test_7a_register.py").write_text("raise SystemExit")
    shutil.rmtree(course)
    places = {"AUTOGRADER_ROOT": str(root), "AUTOGRADER_PYTHON": sys.executable}
    printed, _ = run(root, "bash source/run_autograder", added=places)
    tests = json.loads((root / "results" / "results.json").read_text())["tests"]
    assert [(test["score"], test["max_score"]) for test in tests] == [(0, 10), (20, 20)], printed


@pytest.mark.weekly
def test_the_instructors_guide_ends_with_the_right_upload(tmp_path):
    course = Path(shutil.copytree(EXAMPLES / "term", tmp_path / "course"))
    for block in of_kind("console", "term"):
        text = block.text.replace("$ tester grade ", "$ tester grade --allow-unsandboxed ")  # for any machine
        check(ROOT, replace(block, text=text), folder=course)
        assert (course / "secret").is_file()
        (course / "secret").write_text(str(10**16))  # the seeds decide Bo's points
    assert (course / "handouts" / "2a.pdf").read_bytes().startswith(b"%PDF-")
    assert "23 September 2030" in (course / "handouts" / "2a.html").read_text()
    rows = csv.DictReader((course / "2A" / "upload.csv").read_text().splitlines())
    points = {row["name"]: float(row["2A"]) for row in rows}
    assert points["cid"] == 0 <= points["bo"] < points["ann"] == 60
    assert {*tomllib.loads((course / "lab" / "course.toml").read_text())} == {
        "parts",
        "timezone",
        "start",
        "late",
    }


def test_every_example_is_in_a_page():
    told = {name for block in OWN if block.mark == "example" for name in block.said.split(", ")}
    assert told == {path.name for path in EXAMPLES.iterdir() if path.is_file() and path.suffix != ".md"}


# ------------------------------------------------------------------ processes


def background(command: str, folder: Path, log: Path) -> subprocess.Popen[str]:
    """A command that goes on, in a group of its own; what it prints goes to `log`."""
    with log.open("w") as output:
        return subprocess.Popen(
            ["bash", "-c", f"exec {command}"],
            cwd=folder,
            env=settings(ROOT),
            stdout=output,
            stderr=output,
            text=True,
            start_new_session=True,
        )


def end(process: subprocess.Popen[str]) -> int:
    """Ends it in good order, or by force, with what it has started; its exit code."""
    process.send_signal(signal.SIGTERM)
    try:
        return process.wait(20)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        return process.wait()


def test_commands_that_are_no_python_are_found_beside_it():
    """`kvraft`, `tester`, `dask`: of this environment, and not of another one on the path."""
    printed, code = run(ROOT, "command -v tester")
    assert code == 0
    assert Path(printed.strip()).parent == Path(sys.executable).parent
