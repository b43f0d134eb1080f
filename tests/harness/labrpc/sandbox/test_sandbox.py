"""The layers of the sandbox, one by one: what each refuses by itself, without the one above it, and what is said where
one cannot be had."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import psutil
import pytest

import labrpc
from labrpc.errors import UsageError
from labrpc.hosts import fork_server as fork_server_module
from labrpc.hosts.fork_server import ForkServer, shared_fork_server
from labrpc.sandbox import bubblewrap, own_user, seccomp
from labrpc.sandbox.audit_hook import FORBIDDEN, operation_in
from labrpc.sandbox.confinement import PROTECTIONS
from tester.clusters.run import Options, protections
from tester.course.settings.grading_options import sandbox
from tests.harness.conftest import ROOT, Lab
from tests.harness.sandboxed import require_protections, sandboxed_run
from tests.harness.skips import NotApplicable

LACKS = {name: reason for name, reason in protections().items() if reason}
NO_NAMESPACES = shared_fork_server(sandboxed=True).no_namespaces

whole = pytest.mark.skipif(bool(LACKS), reason=f"no whole sandbox here: {LACKS}")
with_namespaces = pytest.mark.skipif(bool(NO_NAMESPACES), reason=f"no namespaces here: {NO_NAMESPACES}")

CHILD = (Path(__file__).parent / "system_calls.py").read_text()

EPERM, ENOMEM = 1, 12
EXPECTED_OTHERWISE = {"write outside": (30,), "write below labrpc": (30,), "open 100 files": (24,)}
"""Attempts that something other than the list of system calls stops, and the error of each."""

IS_ENOUGH = (
    "; this is enough for grading, because submissions still cannot read your files or use the network "
    "(see docs/sandbox.md)"
)


def confined(reason: str) -> tuple[dict[str, int], dict[str, object]]:
    """The errno of each attempt, and other facts about the child. `reason` says why there is no restricted view."""
    attempts, facts = printed_by(CHILD, reason)
    return attempts, facts


def printed_by(program: str, reason: str) -> Any:
    """Starts `program` as a fork server is started, and returns the JSON value that it prints."""
    if reason:
        root = str(Path(labrpc.__file__).parent.parent)
        command = [sys.executable, "-c", program, root, reason]
    else:
        command = [*bubblewrap.command(program), bubblewrap.LAB, ""]
    environment = bubblewrap.environment()
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.slow
@with_namespaces
def test_the_kernel_refuses_what_no_server_needs():
    attempts, facts = confined("")
    for name, error in attempts.items():
        assert error in EXPECTED_OTHERWISE.get(name, (EPERM,)), name
    assert facts == {
        "temporary": 0,
        "processes": [],
        "ids": [1000, 1000, 1, 0],
        "memory": [0, ENOMEM],
        "limits": [4 << 20, 0, 0],
        "sees Python": not os.__file__.startswith("/tmp/"),  # a server has a /tmp of its own
    }


@pytest.mark.slow
@whole
def test_without_namespaces_no_file_can_be_opened_and_the_rest_still_holds():
    attempts, facts = confined("bubblewrap is not installed")
    assert set(attempts.values()) == {EPERM}
    assert (facts["temporary"], facts["processes"]) == (EPERM, EPERM)
    assert facts["memory"] == [0, ENOMEM]
    assert facts["limits"] == [4 << 20, 0, 0]


@pytest.mark.slow
@whole
@pytest.mark.skipif(not own_user.is_available(), reason=NotApplicable("this user may not change to another one"))
def test_without_namespaces_a_child_of_root_has_a_user_of_its_own_and_an_empty_folder():
    _, facts = confined("bubblewrap is not installed")
    user, group, *_ = facts["ids"]  # type: ignore[misc]
    assert user == group >= 61184
    assert not facts["sees Python"]


INHERITS = """
import json, os, resource, sys
sys.path.append(sys.argv[1])
from labrpc.sandbox.confinement import Confinement

def is_open(descriptor):
    try:
        return bool(os.fstat(descriptor))
    except OSError:
        return False

def closerange(low, high, close=os.closerange):
    tried.extend(range(low, high))
    close(low, high)

confinement, (other, keep), tried = Confinement(sys.argv[2]), os.pipe(), []
limit = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 70_000)
resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
for descriptor in (keep + 1, 200, limit - 1):
    os.dup2(other, descriptor)
os.closerange = closerange
if pid := confinement.fork():
    os.waitpid(pid, 0)
else:
    confinement.enter(keep)
    os.write(1, json.dumps([list(filter(is_open, range(limit))), keep, len(tried)]).encode())
    os._exit(0)
"""


@pytest.mark.slow
@whole
@pytest.mark.parametrize(
    "reason",
    [pytest.param("", marks=with_namespaces, id="namespaces"), pytest.param("no bubblewrap", id="no namespaces")],
)
def test_a_child_closes_all_inherited_descriptors_without_trying_every_number(reason):
    left_open, kept, tried = printed_by(INHERITS, reason)
    assert left_open == [0, 1, 2, kept]
    assert tried < 20


LANDLOCKED = """
import ctypes, os, sys
sys.path.append(sys.argv[1])
from labrpc.sandbox import landlock
ctypes.CDLL(None).prctl(38, 1, 0, 0, 0)  # no new privileges
try:
    landlock.refuse_everything()
except OSError as error:
    sys.exit(f"no Landlock here: {error}")
for action, path in ((open, "/etc/passwd"), (os.listdir, "/"), (os.mkdir, "new"), (os.rmdir, "empty")):
    try:
        action(path)
    except PermissionError:
        print(path)
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has Landlock")
def test_landlock_alone_refuses_all_files(tmp_path):
    (tmp_path / "empty").mkdir()
    command = [sys.executable, "-c", LANDLOCKED, str(Path(labrpc.__file__).parent.parent)]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    if done.stderr.startswith("no Landlock here"):
        pytest.skip(NotApplicable(done.stderr))
    assert (done.stdout.split(), done.stderr) == (["/etc/passwd", "/", "new", "empty"], "")
    assert [path.name for path in tmp_path.iterdir()] == ["empty"]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has seccomp")
def test_a_machine_that_is_not_known_says_so(monkeypatch):
    monkeypatch.setattr("platform.machine", lambda: "riscv64")
    assert seccomp.unavailable() == "the list of system calls is not written for riscv64"


@pytest.mark.slow
@whole
def test_where_bubblewrap_is_missing_the_other_sandbox_is_whole_too(lab: Lab, monkeypatch):
    monkeypatch.setattr(bubblewrap, "unavailable", lambda: "bubblewrap is not installed: apt-get install bubblewrap")
    _fork_server_of_its_own(monkeypatch)
    assert protections() == dict.fromkeys(PROTECTIONS, "")
    require_protections()
    assert _answers(lab)
    assert sandbox() == f"without namespaces (bubblewrap is not installed: apt-get install bubblewrap){IS_ENOUGH}"
    shared_fork_server(sandboxed=True).close()


@pytest.mark.slow
def test_where_bubblewrap_does_not_work_its_own_words_are_kept(lab: Lab, monkeypatch, tmp_path):
    fake = tmp_path / "bwrap"
    fake.write_text("#!/bin/sh\necho 'bwrap: No permissions to create new namespace' >&2\nexit 1\n")
    fake.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    _fork_server_of_its_own(monkeypatch)
    assert sandbox() == (
        f"without namespaces (bubblewrap does not work here: bwrap: No permissions to create new namespace){IS_ENOUGH}"
    )
    assert _answers(lab)
    shared_fork_server(sandboxed=True).close()


@pytest.mark.slow
def test_on_other_processors_there_is_no_sandbox_without_namespaces(lab: Lab, monkeypatch):
    start = f"import platform; platform.machine = lambda: 'riscv64'; {fork_server_module._START_SANDBOXED}"
    monkeypatch.setattr(fork_server_module, "_START_SANDBOXED", start)
    monkeypatch.setattr(bubblewrap, "unavailable", lambda: "bubblewrap is not installed")
    _fork_server_of_its_own(monkeypatch)
    with pytest.raises(
        UsageError, match=r"it lacks\n  view \(.*\): bubblewrap is not installed\n  namespaces "
    ) as caught:
        require_protections()
    assert "the list of system calls is not written for riscv64" in str(caught.value)
    assert _answers(lab), "--allow-unsandboxed accepts that"
    shared_fork_server(sandboxed=True).close()


def _fork_server_of_its_own(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fork_server_module, "_shared", {})


def _answers(lab: Lab) -> bool:
    snippet = "class Server:\n    def __init__(self, *args): pass\n    def go(self): return 7\n"
    with lab(snippet, servers=1, world="processes", sandbox=True) as cluster:
        return bool(cluster.server(0).call("go") == 7)


@with_namespaces
def test_it_works_for_the_systems_python_too(tmp_path):
    """A Python whose standard library is not in a home directory, but next to other packages."""
    python = "/usr/bin/python3"
    known = subprocess.run(
        [python, "-c", "import sys; print('.'.join(map(str, sys.version_info[:2])))"],
        capture_output=True,
        text=True,
        check=False,
    )
    here = ".".join(map(str, sys.version_info[:2]))
    if known.returncode or known.stdout.strip() != here or os.path.realpath(python) == os.path.realpath(sys.executable):
        pytest.skip(NotApplicable(f"there is no other Python {here} of the system's"))
    packages = [str(ROOT), *(path for path in sys.path if path.endswith("site-packages"))]
    done = subprocess.run(
        [python, "-c", "from tester.clusters.run import protections; print(protections())"],
        capture_output=True,
        text=True,
        env={"PYTHONPATH": ":".join(packages), "PATH": os.environ["PATH"]},
        check=False,
    )
    assert done.stdout.strip() == str(dict.fromkeys(PROTECTIONS, "")), done.stderr


def test_bubblewrap_is_asked_for_nothing_that_came_after_version_0_4():
    """RHEL 9 and its relatives have 0.4."""
    asked = {word for word in bubblewrap.command("pass") if word.startswith("--")} - {"--"}
    assert asked <= {
        "--as-pid-1", "--cap-drop", "--chdir", "--dev-bind", "--die-with-parent", "--dir", "--gid", "--hostname",
        "--new-session", "--proc", "--remount-ro", "--ro-bind", "--symlink", "--tmpfs", "--uid", "--unshare-all",
    }  # fmt: skip
    assert "--unshare-all" in asked


@with_namespaces
def test_the_fork_server_sees_what_it_needs_and_no_more():
    code = "import os, sys; print(sorted(os.listdir('/')), sorted(os.listdir('/lab')), sorted(os.environ))"
    environment = bubblewrap.environment()
    done = subprocess.run(bubblewrap.command(code), env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    pythons_folder = Path(sys.base_prefix).resolve().parts[1]
    private = {"home", "mnt", "opt", "run", "srv", "sys", "var", "tester", "kvraft", "PYTHONPATH", "USER"}
    for hidden in private - {pythons_folder}:
        assert f"'{hidden}'" not in done.stdout
    assert "'labrpc'" in done.stdout

    if pythons_folder in private:
        below = f"import glob; print(*glob.glob('/{pythons_folder}/*'), sep='\\n')"
        seen = subprocess.run(bubblewrap.command(below), env=environment, capture_output=True, text=True, check=True)
        places = [Path(sys.base_prefix), Path(sys.base_prefix).resolve()]
        assert all(any(place.is_relative_to(path) for place in places) for path in seen.stdout.splitlines())


@pytest.mark.slow
@whole
def test_the_fork_server_ends_with_its_judge():
    code = (
        "from labrpc.hosts.fork_server import ForkServer\nn = ForkServer(sandboxed=True)\nprint(n.pid, flush=True)\n"
        "import os\nos.kill(os.getpid(), 9)\n"
    )
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, env=environment, check=False)
    pid = int(done.stdout)
    for _ in range(1000):
        if not Path(f"/proc/{pid}").exists():
            return
        time.sleep(0.01)
    raise AssertionError("it is still there")


@pytest.mark.slow
@whole
def test_a_fork_server_reports_the_cpu_time_of_its_ended_children():
    fork_server = shared_fork_server(sandboxed=True)
    before = fork_server.cpu_seconds()
    assert sandboxed_run(ROOT, "test_initial_election", 1).passed
    reported = fork_server.cpu_seconds()
    started = psutil.Process(fork_server.pid)
    process = started if started.name() != "bwrap" else started.children()[0]
    assert before < reported == pytest.approx(sum(process.cpu_times()[:4]), abs=0.025)


@pytest.mark.slow
def test_a_fork_server_closes_twice_and_is_gone():
    fork_server = ForkServer(sandboxed=True)
    assert not fork_server.is_gone
    fork_server.close()
    fork_server.close()
    assert fork_server.is_gone
    assert fork_server.cpu_seconds() == 0


@pytest.mark.parametrize(
    "options", [{"servers": "threads"}, {"clock": "real", "servers": "processes"}], ids=["threads", "real clock"]
)
def test_a_sandbox_is_for_processes_on_the_virtual_clock(options):
    with pytest.raises(UsageError, match="a sandbox needs --clock virtual --servers processes"):
        Options(sandbox=True, **options)


def test_a_deed_is_one_of_those_that_are_known():
    assert operation_in("x\nraftlab-operation process\nmore") == FORBIDDEN["process"]
    assert operation_in("raftlab-operation \x1b[2J evil") == ""
    assert operation_in("") == ""
