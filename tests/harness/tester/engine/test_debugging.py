"""pdb under pytest: `breakpoint()` in the code under test and in a test, and --pdb."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

import pexpect
import psutil
import pytest

from labrpc.base import context
from tester.clusters.run import Run
from tester.course.submission.limited_process import forking
from tester.engine import interrupts
from tests.harness.conftest import ROOT
from tests.harness.solutions import changed_reference, plant_mutant

ELECTION = ROOT / "tests" / "labs" / "test_2a_election.py"
INITIAL = f"{ELECTION}::test_initial_election"
HANDLER = '        """Fig. 2, RequestVote RPC, receiver implementation."""\n'
PROMPT = r"\(Pdb\) "

OWN = """
def test_own(raft_cluster):
    cluster = raft_cluster(servers=3)
    breakpoint()
    cluster.one_leader()
    cluster.sleep(0.1)
    wait_for_ever(cluster)

def wait_for_ever(cluster):
    assert cluster.now > 100
"""

CRASHING = """
def test_crashing(raft_cluster):
    cluster = raft_cluster(servers=3)
    {before}
    breakpoint()
    cluster.crash(0)
    cluster.one_leader()
"""


@pytest.fixture(scope="module")
def stopping(tmp_path_factory) -> Path:
    """The reference with `breakpoint()` where a server is asked for its vote."""
    return changed_reference(tmp_path_factory.mktemp("stopping"), HANDLER, f"{HANDLER}        breakpoint()\n")


class Session:
    """Runs pytest in a folder of its own."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.environment = {**os.environ, "NO_COLOR": "1", "COLUMNS": "200", "PYTHONPATH": str(ROOT)}
        for name in ("PYTEST_XDIST_WORKER", "PYTEST_ADDOPTS", "PYTEST_CURRENT_TEST", "PYTHONBREAKPOINT"):
            self.environment.pop(name, None)
        self.command = ["-m", "pytest", f"--rootdir={folder}", f"--confcutdir={folder}", "-p", "no:cacheprovider"]

    def run(self, *arguments: str, typed: str = "", module: str = "") -> tuple[int, str]:
        """The exit code, and what was printed, if `typed` comes from a pipe."""
        command = [*(["-m", module] if module else self.command), *arguments]
        done = subprocess.run(
            [sys.executable, *command],
            cwd=self.folder,
            env=self.environment,
            input=typed,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=600,
        )
        return done.returncode, done.stdout

    def on_terminal(self, *arguments: str) -> pexpect.spawn:
        with forking():
            return pexpect.spawn(
                sys.executable,
                [*self.command, *arguments],
                cwd=str(self.folder),
                env=self.environment,
                timeout=600,
                encoding="utf-8",
            )

    @property
    def kept(self) -> list[str]:
        """The failing runs that are kept."""
        return [path.parent.name for path in self.folder.glob(".raftlab/failures/*/failure.json")]


@pytest.fixture
def session(tmp_path) -> Session:
    return Session(tmp_path)


# ------------------------------------------------------------------ breakpoint() in the code under test


@pytest.mark.slow
@pytest.mark.parametrize(
    ("typed", "options"),
    [("q\n", []), ("n\nn\nexit\n", []), ("", []), ("q\n", ["-x", "--pdb"]), ("q\n", ["-s"]), ("q\n", ["--clock=real"])],
    ids=["q", "step-exit", "ctrl-d", "pdb", "s", "real"],
)
def test_who_quits_ends_the_session_and_has_no_failing_run(session, stopping, typed, options):
    code, text = session.run(INITIAL, "--runs=3", "--seed=2", f"--solution={stopping}", *options, typed=typed)
    assert code == pytest.ExitCode.INTERRUPTED
    assert "Quitting debugger" in text
    assert "raft.py(" in text
    assert len(re.findall(PROMPT, text)) == (typed.count("\n") if typed else 1)
    assert "no tests ran" in text
    assert session.kept == []


def press_ctrl_c(child):
    """Presses it once the prompt waits for a key. Python's readline overlooks a signal that comes while it is busy."""
    process = psutil.Process(child.pid)
    while process.status() not in (psutil.STATUS_SLEEPING, psutil.STATUS_ZOMBIE):
        os.sched_yield()
    child.sendcontrol("c")


@pytest.mark.slow
def test_ctrl_c_drops_a_command_and_a_second_one_quits(session, stopping):
    child = session.on_terminal(INITIAL, "--runs=3", "--seed=2", f"--solution={stopping}")
    child.expect(PROMPT)
    child.send("p self.m")
    child.expect("p self.m")
    press_ctrl_c(child)
    child.expect(PROMPT)
    child.sendline("p 'I am', self.me")
    child.expect(r"\('I am', \d\)")
    child.expect(PROMPT)
    child.sendline("c")
    child.expect(PROMPT)
    press_ctrl_c(child)
    child.expect(PROMPT)
    press_ctrl_c(child)
    child.expect("Quitting debugger")
    child.expect(pexpect.EOF)
    child.close()
    assert child.exitstatus == pytest.ExitCode.INTERRUPTED
    assert session.kept == []


@pytest.mark.slow
def test_the_world_stands_still_while_the_prompt_is_open(session, stopping):
    typed = "p self.get_state()\np self.current_term\n" + "c\n" * 20
    plain = session.run(INITIAL, "--seed=2", f"--junitxml={session.folder}/plain.xml")
    debugged = session.run(
        INITIAL, "--seed=2", f"--solution={stopping}", f"--junitxml={session.folder}/x.xml", typed=typed
    )
    assert plain[0] == debugged[0] == 0
    hashes = [
        re.findall(r'journal_hash" value="(\w+)', (session.folder / name).read_text())
        for name in ("plain.xml", "x.xml")
    ]
    assert hashes[0] == hashes[1]
    assert re.search(
        r"server \d at 0\.3\d+ s, thread Raft.request_vote\n> .*raft/raft\.py\(\d+\)request_vote", debugged[1]
    )


@pytest.mark.slow
def test_a_failing_run_is_repeated_without_stopping(session, tmp_path):
    """Later symptoms and shrinking repeat the run many times."""
    solution = plant_mutant("double-vote", tmp_path / "solution")
    file = solution / "raft" / "raft.py"
    stops = "        import pdb\n        if self.me == 1 and args.term == 1: pdb.set_trace()\n"
    file.write_text(file.read_text().replace(HANDLER, HANDLER + stops))
    test = f"{ELECTION}::test_many_elections"
    arguments = (test, "--seed=2", "--solution=solution", "--shrink", "--shrink-budget=5runs")
    code, text = session.run(*arguments, typed="c\n" * 50)
    assert code == 1
    assert len(re.findall(PROMPT, text)) == 1
    assert "at most one vote per term" in text


@pytest.mark.weekly
@pytest.mark.parametrize("options", [["--servers=processes"], ["--runs=2", "-n2"]], ids=["processes", "workers"])
def test_without_a_terminal_the_breakpoint_is_reported(session, stopping, options):
    code, text = session.run(INITIAL, "--seed=2", f"--solution={stopping}", *options)
    assert code == 1
    assert "only under pytest --servers threads -n 0; remove the breakpoint at raft/raft.py:" in text


@pytest.mark.slow
def test_python_s_own_setting_turns_breakpoints_off(session, stopping):
    session.environment["PYTHONBREAKPOINT"] = "0"
    assert session.run(INITIAL, "--seed=2", f"--solution={stopping}")[0] == 0


@pytest.mark.weekly
def test_a_replay_stops_there_too(session, stopping):
    command = ("replay", "test_initial_election", "--seed=2", f"--solution={stopping}")
    for server in ([], ["--server=1"]):
        code, text = session.run(*command, *server, typed="q\n", module="tester")
        assert code == 0
        assert text.count("(Pdb)") == 1
        assert re.search("you quit .* before (the run ended|its end)", text)
    assert session.kept == []


# ------------------------------------------------------------------ in a test, and after a failure


@pytest.mark.slow
def test_in_a_test_one_steps_over_the_lab(session):
    (session.folder / "test_own.py").write_text(OWN)
    code, text = session.run("test_own.py", "--seed=2", typed="s\ns\ns\ns\nw\nq\n")
    assert code == pytest.ExitCode.INTERRUPTED
    lines = re.findall(r"^(?:\(Pdb\) )?> \S+/(\w+\.py)\((\d+)\)(\w+)", text, re.MULTILINE)
    assert [int(line) for _, line, _ in lines] == [4, 5, 6, 7, 9, 9]
    assert {file for file, _, _ in lines} == {"test_own.py"}
    assert session.kept == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "typed", "options"),
    [
        pytest.param("cluster.one('x', 3)", "", [], id="plain"),
        pytest.param("cluster.one('x', 3)", "", ["--pdbcls=pdb:Pdb"], id="another-debugger"),
        pytest.param("", "p cluster.one('x', 3)\n", [], id="threads-that-began-at-the-prompt"),
    ],
)
def test_in_a_test_one_steps_over_the_crash_of_a_server(session, before, typed, options):
    """The crash raises an exception in threads that have been waiting since before the debugger began to trace."""
    (session.folder / "test_crashing.py").write_text(CRASHING.format(before=before))
    code, text = session.run("test_crashing.py", "--seed=2", *options, typed=f"{typed}n\nn\nc\n")
    assert code == pytest.ExitCode.OK
    assert "-> cluster.one_leader()" in text


@pytest.mark.slow
def test_after_a_failure_pdb_opens_in_the_test(session):
    (session.folder / "test_own.py").write_text(OWN.replace("    breakpoint()\n", ""))
    code, text = session.run("test_own.py", "--seed=2", "-x", "--pdb", typed="w\nup\np cluster.n\nq\n")
    assert code == pytest.ExitCode.INTERRUPTED
    _, _, prompt = text.partition("entering PDB")
    assert re.search(r"^> \S+/test_own.py\(9\)wait_for_ever\(\)\n-> assert cluster.now > 100$", prompt, re.MULTILINE)
    assert set(re.findall(r"(\w+\.py)\(\d+\)", prompt)) == {"test_own.py"}, "no frame of the lab or of pytest"
    assert re.search(r"> \S+/test_own.py\(6\)test_own\(\)\n-> wait_for_ever\(cluster\)\n\(Pdb\) 3\n", prompt)
    assert session.kept == ["test_own-seed-2"]


@pytest.mark.slow
def test_after_a_verdict_pdb_opens_at_the_line_that_it_interrupted(session, tmp_path):
    plant_mutant("double-vote", tmp_path / "solution")
    test = f"{ELECTION}::test_many_elections"
    _, text = session.run(test, "--seed=2", "--solution=solution", "-x", "--pdb", typed="q\n")
    [line] = re.findall(r"^rule .* at \S*test_2a_election\.py:(\d+)$", text, re.MULTILINE)
    _, _, prompt = text.partition("entering PDB")
    assert f"test_2a_election.py({line})test_many_elections()\n-> cluster.one_leader()\n" in prompt


# ------------------------------------------------------------------ Ctrl-C while the test runs


def test_ctrl_c_is_not_raised_in_a_server_that_is_being_ended(monkeypatch):
    """Its code might catch it. The run's end raises it instead."""
    with pytest.raises(KeyboardInterrupt), interrupts.deferred(Run(1)):
        monkeypatch.setattr(context, "current", object())
        signal.raise_signal(signal.SIGINT)
        monkeypatch.undo()
        reached = True
    assert reached
