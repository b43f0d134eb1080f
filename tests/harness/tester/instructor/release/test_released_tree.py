"""What students get: as it is, each test fails and says what to write; once that is written, it passes."""

from __future__ import annotations

import ast
import json
import re
import shutil
import subprocess
import sys
import xml.etree.ElementTree as ElementTree
from pathlib import Path

import msgspec
import pytest

from labrpc.base.code_rules import IS_IMPLEMENTED
from labrpc.base.verdict import Verdict
from raftlab.labs import MARKER
from tester.course.submission.submission import Submission
from tester.course.update.apply import write_lab
from tester.course.update.marker import Marker, digest_of, marker_in
from tester.engine.graded import graded_tests
from tester.instructor.release.issue_release import issued
from tester.instructor.roster.downloads.read_download import take_all
from tester.parts import PARTS
from tests.harness.conftest import ROOT
from tests.harness.own_pytest import outside_of_pytest
from tests.harness.report_reading import flattened
from tests.harness.solutions import attempt
from tests.harness.students_labs import install_harness, plain_release
from tests.harness.verdicts import assert_breaks

pytestmark = pytest.mark.slow

# Leader election and nothing more: no log, nothing saved. Each body takes the place of a `raise` in the skeleton.
ELECTION = {
    "__init__": """
        self.mu = threading.Lock()
        self.current_term, self.voted_for, self.leads = 0, None, False
        self.heard_at = time.monotonic()
        self.elected = threading.Event()
        threading.Thread(target=self.elect, daemon=True).start()

    def elect(self) -> None:
        while not self.killed:
            began = time.monotonic()
            self.elected.wait(0.1 if self.leads else random.uniform(0.3, 0.6))  # a new leader's heartbeat cannot wait
            with self.mu:
                self.elected.clear()
                if not self.leads and self.heard_at < began:
                    self.current_term, self.voted_for, self.heard_at = self.current_term + 1, self.me, time.monotonic()
                    self.votes = {self.me}
                elif not self.leads:
                    continue
                method, args = "Raft.request_vote", RequestVoteArgs(self.current_term, self.me, 0, 0)
                if self.leads:
                    method, args = "Raft.append_entries", AppendEntriesArgs(self.current_term, self.me, 0, 0, [], 0)
            for peer in range(len(self.peers)):
                if peer != self.me:
                    threading.Thread(target=self.ask, args=(peer, method, args), daemon=True).start()

    def ask(self, peer: int, method: str, args: Any) -> None:
        reply = self.peers[peer].call(method, args, timeout=0.2)
        with self.mu:
            if reply is None or self.is_newer(reply.term) or args.term != self.current_term:
                return
            if isinstance(args, RequestVoteArgs) and reply.vote_granted:
                self.votes.add(peer)
                if not self.leads and 2 * len(self.votes) > len(self.peers):
                    self.leads = True
                    self.elected.set()

    def is_newer(self, term: int) -> bool:
        if term <= self.current_term:
            return False
        if self.leads:  # its short wait between heartbeats is no election timeout
            self.heard_at = time.monotonic()
        self.current_term, self.voted_for, self.leads = term, None, False
        return True
""",
    "get_state": """
        with self.mu:
            return self.current_term, self.leads
""",
    "request_vote": """
        with self.mu:
            self.is_newer(args.term)
            granted = args.term == self.current_term and self.voted_for in (None, args.candidate_id)
            if granted:
                self.voted_for, self.heard_at = args.candidate_id, time.monotonic()
            return RequestVoteReply(self.current_term, granted)
""",
    "append_entries": """
        with self.mu:
            self.is_newer(args.term)
            if args.term == self.current_term:
                self.heard_at = time.monotonic()
            return AppendEntriesReply(self.current_term, args.term == self.current_term)
""",
}


@pytest.fixture(scope="module")
def lab(tmp_path_factory) -> Path:
    """The released lab. Its harness is installed in the folder `site` beside it."""
    folder = tmp_path_factory.mktemp("release") / "lab"
    write_lab(folder, issued(plain_release(), folder, None))
    install_harness(folder, folder.with_name("site"))
    return folder


@pytest.fixture
def own(lab, tmp_path) -> Path:
    """A copy of it, to write in, without what other tests have left there."""
    left = shutil.ignore_patterns("__pycache__", ".raftlab", ".pytest_cache", "results.xml")
    (tmp_path / "site").symlink_to(lab.with_name("site"))
    return shutil.copytree(lab, tmp_path / "lab", ignore=left)


def run(lab: Path, *command: str, check: bool = True) -> str:
    """What a command prints that runs in the lab, with the students' harness."""
    kept = outside_of_pytest()
    environment = {**kept, "PYTHONPATH": str(lab.with_name("site").resolve()), "COLUMNS": "100", "TERM": "dumb"}
    done = subprocess.run(
        [sys.executable, *command], cwd=lab, env=environment, capture_output=True, text=True, check=False
    )
    assert not check or done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


@pytest.fixture(scope="module")
def helps(lab: Path) -> dict[str, str]:
    """command -> what its --help says."""
    code = """
import json
from typer.testing import CliRunner
from tester.cli import app
import typer
commands = typer.main.get_command(app).commands
results = {name: CliRunner().invoke(app, [name, "--help"]) for name in commands}
assert not any(result.exit_code for result in results.values())
print(json.dumps({name: result.output for name, result in results.items()}))
"""
    said: dict[str, str] = json.loads(run(lab, "-c", code))
    return said


# pytest, with the properties of each failure in its XML: that has only those of the last report, the teardown's.
PYTEST = """
import sys, pytest

class Details:
    of_failures = {}

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report):
        if report.failed:
            self.of_failures[report.nodeid] = report.user_properties
        report.user_properties = self.of_failures.get(report.nodeid, report.user_properties)

sys.exit(pytest.main(["--junitxml=results.xml", *sys.argv[1:]], plugins=[Details()]))
"""


def results(lab: Path, *arguments: str) -> dict[str, tuple[str, str]]:
    """test -> (failure, error or skipped; its message); of those that passed ("", "")."""
    output = run(lab, "-c", PYTEST, "-q", "--keep-no-failures", *arguments, check=False)
    assert (lab / "results.xml").exists(), output
    found = {}
    for case in ElementTree.parse(lab / "results.xml").iter("testcase"):
        outcomes = [each for each in case if each.tag in ("failure", "error", "skipped")]
        found[case.get("name", "")] = (outcomes[0].tag, outcomes[0].get("message", "")) if outcomes else ("", "")
    return found


def missing(lab: Path, test: str) -> tuple[str, str]:
    """The function and the part that `test` missed in the last `results`. Asserts that it is told what to write."""
    [case] = [case for case in ElementTree.parse(lab / "results.xml").iter("testcase") if case.get("name") == test]
    verdict = msgspec.json.decode(case.find("properties/property[@name='details']").get("value"), type=Verdict)
    assert_breaks(verdict, IS_IMPLEMENTED)
    file, line = verdict.place.split(":")
    [(function, todo)] = [
        (function.name, node.exc.args[0].value)
        for function in ast.walk(ast.parse((lab / file).read_text()))
        if isinstance(function, ast.FunctionDef)
        for node in function.body
        if isinstance(node, ast.Raise) and node.lineno == int(line)
    ]
    assert all(fact in case.find("failure").get("message") for fact in (function, todo, verdict.place)), verdict
    return function, todo.partition(":")[0]


# ------------------------------------------------------------------ as it is


def test_all_of_it_can_be_imported(lab):
    site = lab.with_name("site")
    modules = [
        file.relative_to(root).with_suffix("").as_posix().replace("/", ".").removesuffix(".__init__")
        for root, package in ((lab, "raft"), (lab, "kvraft"), (site, "labrpc"), (site, "tester"))
        for file in sorted((root / package).rglob("*.py"))
        if file.name != "__main__.py"
    ]
    assert len(modules) > 120
    text = run(
        lab, "-c", f"import importlib, tester\nfor m in {modules}: importlib.import_module(m)\nprint(tester.__file__)"
    )
    assert text.strip() == str(site / "tester" / "__init__.py")


def test_these_bodies_and_no_others_are_given(lab):
    given = set()
    for file in sorted([*(lab / "raft").glob("*.py"), *(lab / "kvraft").glob("*.py")]):
        for node in ast.walk(ast.parse(file.read_text())):
            if isinstance(node, ast.ClassDef):
                for method in node.body:
                    if isinstance(method, ast.FunctionDef) and not isinstance(method.body[-1], ast.Raise):
                        given.add(f"{node.name}.{method.name}: {len(method.body)}")
    assert given == {
        "Raft.__init__: 5",
        "Raft.persist_bytes: 2",
        "Raft.kill: 2",
        "KVServer.__init__: 1",
        "Clerk.__init__: 1",
        "Lock.__init__: 2",
        "RSM.__init__: 4",
        "StateMachine.do_op: 1",
        "StateMachine.snapshot: 2",
        "StateMachine.restore: 1",
    }


def test_the_command_has_the_students_commands_only(lab, helps):
    text = run(lab, "-m", "tester", "--help")
    listed = re.findall(r"^│ ([a-z][\w-]+) ", text, re.MULTILINE)
    assert set(listed) == {
        "check",
        "check-history",
        "hunt",
        "shrink",
        "replay",
        "play",
        "scenario",
        "failures",
        "timeline",
        "export",
        "logs",
        "update",
        "restore",
        "dialogues",
    }
    assert set(helps) == set(listed)


@pytest.mark.weekly
def test_every_graded_test_fails_with_the_sentence_that_helps(lab):
    found = results(lab, "--seed", "1")
    assert len(found) == sum(file.read_text().count("\ndef test_") for file in (ROOT / "tests" / "labs").glob("*.py"))
    skipped = {test for test, (outcome, _) in found.items() if outcome == "skipped"}
    assert skipped == {"test_memory_many_clients"}, "it needs a real clock"
    parts = set()
    for test, (outcome, message) in found.items():
        if test not in skipped:
            assert outcome == "failure", f"{test}: {message}"
            parts.add(missing(lab, test)[1])
    assert parts <= PARTS.keys()
    assert {"2A", "2B", "3A", "4A"} <= parts


@pytest.mark.weekly
@pytest.mark.parametrize("world", [("--servers", "processes"), ("--clock", "real")], ids=["processes", "real clock"])
def test_the_sentence_is_the_same_in_other_worlds(lab, world):
    found = results(lab, "-k", "test_initial_election or test_lock_one_client", "--seed", "1", *world)
    assert len(found) == 3
    for test, (outcome, _) in found.items():
        assert outcome == "failure"
        assert missing(lab, test)[1] in PARTS


# ------------------------------------------------------------------ once something is written


def with_election(lab: Path, bodies: dict[str, str] = ELECTION) -> Path:
    file = lab / "raft" / "raft.py"
    lines = file.read_text().splitlines()
    functions = [node for node in ast.walk(ast.parse(file.read_text())) if isinstance(node, ast.FunctionDef)]
    for node in sorted(functions, key=lambda node: -node.lineno):
        if node.name in bodies:
            body = bodies[node.name].strip("\n").splitlines()
            last = node.body[-1]
            if isinstance(last, ast.Raise):
                lines[last.lineno - 1 : last.end_lineno] = body
            else:
                lines[last.end_lineno or 0 : last.end_lineno or 0] = body
    file.write_text("\n".join(lines) + "\n")
    return lab


@pytest.mark.weekly
def test_who_has_written_only_request_vote_can_check_it_in_dialogues(own):
    command = "-m", "tester", "dialogues", "--seed", "1", "--runs", "20"
    assert "implement request_vote() first" in run(own, *command, check=False)
    state = re.sub(r"(?s) *threading.Thread.*(?=\n    def is_newer)", "", ELECTION["__init__"])
    file = with_election(own, {"__init__": state, "request_vote": ELECTION["request_vote"]}) / "raft" / "raft.py"
    run(own, *command)
    file.write_text(file.read_text().replace(" and self.voted_for in (None, args.candidate_id)", ""))
    printed = run(own, *command, check=False)
    assert "rule one-vote" in flattened(printed)
    assert "return RequestVoteReply(self.current_term, granted)" in printed


def test_who_has_written_2a_passes_2a_and_is_told_of_2b(own):
    with_election(own)
    run(own, "-m", "tester", "dialogues", "--seed", "1", "--runs", "20")
    found = results(own, "-m", "2A", "--runs", "2", "--seed", "1", "-n", "0")
    assert set(found.values()) == {("", "")}, found
    [(outcome, _)] = results(own, "-k", "test_basic_agree", "--seed", "1").values()
    assert outcome == "failure"
    assert missing(own, "test_basic_agree") == ("start", "2B")


def test_a_corrected_release_updates_the_tree_of_who_has_written_2a(lab, own):
    test = own / "tests" / "labs" / "test_2a_election.py"
    wrong = test.read_text().replace(".one_leader()", ".two_leaders()")
    test.write_text(wrong)
    marker = marker_in(own)
    assert marker is not None
    earlier = Marker(marker.student, marker.files | {"tests/labs/test_2a_election.py": digest_of(wrong.encode())})
    (own / MARKER).write_bytes(earlier.text())
    written = (with_election(own) / "raft" / "raft.py").read_text()
    assert (
        "has no attribute 'two_leaders'"
        in results(own, "-k", "test_initial_election", "--seed", "1")["test_initial_election"][1]
    )

    told = run(lab, "-m", "tester", "update", str(own))

    _, change = told.splitlines()
    assert change.startswith("changed  tests/labs/test_2a_election.py: changed test_initial_election")
    assert results(own, "-k", "test_initial_election", "--seed", "1") == {"test_initial_election": ("", "")}
    assert (own / "raft" / "raft.py").read_text() == written


@pytest.mark.weekly
def test_2a_alone_passes_300_virtual_seeds_of_what_it_runs_on_the_real_clock(own):
    """A run on the real clock cannot be replayed, so a rare bug in this Raft would look like a slow machine there."""
    with_election(own)
    failures = {seed: attempt("test_initial_election", seed, solution=own) for seed in range(1, 301)}
    assert {seed: error for seed, error in failures.items() if error} == {}


@pytest.mark.weekly
@pytest.mark.parametrize("servers", ["threads", "processes"])
def test_2a_alone_passes_on_the_real_clock_too(own, servers):
    with_election(own)
    found = results(own, "-k", "test_initial_election", "--clock", "real", "--servers", servers)
    assert found == {"test_initial_election": ("", "")}


@pytest.mark.weekly
def test_with_the_reference_back_in_its_place_tests_pass(own):
    for package in ("raft", "kvraft"):
        shutil.rmtree(own / package)
        shutil.copytree(ROOT / package, own / package, ignore=shutil.ignore_patterns("__pycache__"))
    names = [
        "test_initial_election",
        "test_basic_agree",
        "test_persist_basic",
        "test_snapshot_basic",
        "test_reliable_put",
        "test_rsm_basic",
        "test_one_partition",
        "test_snapshot_rpc",
    ]
    found = results(own, "-k", " or ".join(names), "--seed", "1")
    assert set(names) <= found.keys()
    assert set(found.values()) == {("", "")}, found


# ------------------------------------------------------------------ its README and its Makefile


def test_the_first_failure_is_shown_as_it_is(lab):
    [(_, message)] = results(lab, "-k", "test_initial_election").values()
    assert f"\n{message}\n" in (lab / "README.md").read_text()


def test_every_option_and_file_in_the_readme_exists(lab, helps):
    text = (lab / "README.md").read_text()
    helped = run(lab, "-m", "pytest", "--help")
    for command, said in helps.items():
        assert f"`tester {command}" in text or command == "check-history"
        helped += said
    ours = re.sub(r"`git [^`]*`", "", text)
    for option in sorted(set(re.findall(r"(?<![\w-])--[a-z][a-z-]+", ours)) - {"--help"}):
        assert option in helped, option
    for path in re.findall(r"\]\(([^):]+)\)", text):
        assert (lab / path.partition("#")[0]).exists(), path
    for path in re.findall(r"`(kvraft/[\w./]+|raft/[\w./]*)`", text):
        assert (lab / path.partition("#")[0]).exists(), path


def test_what_is_handed_in_as_the_readme_says_is_taken(own):
    [command] = re.findall(r"^\$ (tester check .* --hand-in .*)$", (own / "README.md").read_text(), re.MULTILINE)
    run(own, "-m", *command.split(), check=False)  # the skeleton gets no points
    [taken] = take_all([str(own / command.split()[-1])])
    assert isinstance(taken.result, Submission)
    assert "raft/raft.py" in taken.result.files
    assert (taken.result.left_out, taken.result.notes) == ((), ())


def test_no_page_tells_of_commands_that_students_do_not_have(lab, helps):
    for page in lab.rglob("*.md"):
        told = set(re.findall(r"(?:`|\$ |^    )tester ([a-z][a-z-]+)", page.read_text(encoding="utf-8"), re.MULTILINE))
        assert told <= helps.keys(), f"{page.relative_to(lab)}: {told - helps.keys()}"


@pytest.mark.weekly
def test_a_check_goes_by_the_rules_of_the_course(own):
    (own / "course.toml").write_text('parts = ["2A"]\nruns = 1\n[test.test_re_election]\npoints = 70\n')
    points = 70 + sum(test.points for test in graded_tests("2A") if test.name != "test_re_election")
    assert f"part 2A, leader election: 0 of {points} points" in run(
        own, "-m", "tester", "check", "-n", "1", check=False
    )


def test_the_makefile_has_a_target_for_each_part(lab):
    for target in [*PARTS, "setup", "all", "clean", "help"]:
        done = subprocess.run(["make", "-n", target], cwd=lab, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        if target in PARTS:
            assert f"pytest -m {target} --runs 1" in done.stdout
