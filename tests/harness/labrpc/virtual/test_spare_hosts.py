"""No code can tell a host that has taken over the modules of an ended one from a new host."""

import gc

import pytest

from labrpc.hosts.code.bundle import CodeBundle
from labrpc.virtual.host import Host
from labrpc.virtual.in_process_machines import InProcessMachines
from labrpc.wire import frames
from labrpc.wire.codec import decode, encode

HEAD = "import enum, random, threading, time\nfrom dataclasses import dataclass\n"

# name: (what the module holds, what a server sees, what it does then)
RESTORED = {
    "a global": ("n = 0", "n", "globals()['n'] = 1"),
    "a new global": ("", "'n' in globals()", "globals()['n'] = 1"),
    "a value that is equal": ("n = 1", "n", "globals()['n'] = True"),
    "a class attribute": ("class S:\n    n = 0", "S.n", "S.n += 1"),
    "a new class attribute": ("class S:\n    pass", "hasattr(S, '__seen__')", "S.__seen__ = 1"),
    "a deleted method": ("class S:\n    def f(self): pass", "hasattr(S, 'f')", "del S.f"),
    "a member of an enum": ("class Role(enum.Enum):\n    A = 1", "hasattr(Role.A, 'n')", "Role.A.n = 1"),
    "an object": ("@dataclass\nclass E:\n    n: int\ne = E(0)", "e.n", "e.n += 1"),
    "a class that was encoded": (
        "from labrpc import encode\n@dataclass\nclass E:\n    n: int",
        "hasattr(E, '__wire__')",
        "encode(E(1))",
    ),
    "a list in a list": ("votes = [[]]", "votes", "votes[0].append(1)"),
    "a renamed key": ("d = {'a': 1}", "d", "d['b'] = d.pop('a')"),
    "a set": ("s = {3, 1}", "list(s)", "s.add(2)"),
    "a default": ("def f(seen=[]):\n    return seen", "f()", "f().append(1)"),
    "an attribute of a function": ("def f(): pass", "vars(f)", "f.n = 1"),
    "a library": ("", "hasattr(time, 'n')", "time.n = 1"),
    "the builtins": ("", "'n' in __builtins__", "__builtins__['n'] = 1"),
    "random numbers": ("from random import randrange", "randrange(10**9)", "random.seed(1)"),
    "hashes": ("", "hash('a')", "pass"),
    "names of threads": ("", "threading.Thread().name", "threading.Thread(target=time.sleep, args=(9,)).start()"),
}
IMPORTED_ANEW = {
    "a lock": ("mu = threading.Lock()", "mu.locked()", "mu.acquire()"),
    "the clock at import": ("began = time.monotonic()", "began", "pass"),
    "a hash at import": ("h = hash('a')", "h", "pass"),
    "a draw at import": ("n = random.random()", "n", "pass"),
    "a seed at import": ("random.seed(4)", "random.random()", "pass"),
    "a file at import": ("open('f', 'w').close()", "open('f').read()", "pass"),
    "the environment": ("import os", "os.environ.get('n'), os.getpid()", "os.environ['n'] = '1'"),
    "a later import": ("", "hasattr(__import__('os'), 'n')", "__import__('os').n = 1"),
    "a closure": (
        "count = (lambda n: lambda: n)(0)",
        "count()",
        "count.__closure__[0].cell_contents = 1",
    ),
    "a finalizer": (
        "n = 0\nclass S:\n    def __del__(self):\n        globals()['n'] = 1",
        "n",
        "s = S(); s.me = s",
    ),
    "a generator that cleans up": (
        "n = 0\ndef g():\n    try:\n        yield\n    finally:\n        globals()['n'] = 1",
        "n",
        "s = [g()]; next(s[0]); s.append(s)",
    ),
}


def incarnations(tmp_path, case):
    """What three incarnations see on new hosts and on hosts that may be spare, and how many hosts the latter were."""
    held, seen, done = case
    (tmp_path / "raft").mkdir()
    source = f"{HEAD}{held}\ndef boot():\n    seen = repr(({seen}))\n    {done}\n    return seen\n"
    (tmp_path / "raft" / "__init__.py").write_text(source)
    (tmp_path / "program.py").write_text("import raft\n\ndef boot(host):\n    host.apply(raft.boot())\n")
    bundle = CodeBundle.build(tmp_path, {"program": tmp_path / "program.py"})

    def lives(create):
        told, hosts = [], []
        for number in range(1, 4):
            key, path = bytes([number]) * 16, f"host/{number}"
            hosts.append(create(frames.HostSettings("0", number, key, path, [], 0, 0, 0, 1 << 20, program="program")))
            gc.collect(0)
            step = hosts[-1].step(number * 10**9, 1_000_000, [frames.Boot("program", [], encode(None), b"", b"")])
            told += [(each.at, decode(each.payload)) for each in step.effects if isinstance(each, frames.Apply)]
            hosts[-1].end()
        return told, len(set(hosts))

    gc.disable()  # as in a run
    try:
        return lives(lambda settings: Host(settings, bundle))[0], *lives(InProcessMachines(bundle).create)
    finally:
        gc.enable()


@pytest.mark.parametrize("case", RESTORED.values(), ids=RESTORED)
def test_a_spare_host_has_nothing_of_its_last_incarnation(tmp_path, case):
    on_new_hosts, on_spare_hosts, hosts = incarnations(tmp_path, case)
    assert (on_spare_hosts, len(on_spare_hosts), hosts) == (on_new_hosts, 3, 1)


@pytest.mark.parametrize("case", IMPORTED_ANEW.values(), ids=IMPORTED_ANEW)
def test_a_host_that_cannot_be_restored_is_not_kept(tmp_path, case):
    on_new_hosts, on_spare_hosts, hosts = incarnations(tmp_path, case)
    assert (on_spare_hosts, len(on_spare_hosts), hosts) == (on_new_hosts, 3, 3)


def test_a_host_that_is_booted_again_has_a_new_event_loop(tmp_path):
    """The judge's throwaway servers are booted again and again."""
    (tmp_path / "raft").mkdir()
    imports = "import asyncio\nfrom concurrent.futures import ThreadPoolExecutor\nfrom labrpc import host_loop\n"
    (tmp_path / "raft" / "__init__.py").write_text(imports)
    program = "import raft\n\ndef boot(host):\n    raft.host_loop().call_soon_threadsafe(host.apply, 1)\n"
    (tmp_path / "program.py").write_text(program)
    bundle = CodeBundle.build(tmp_path, {"program": tmp_path / "program.py"})
    host = Host(frames.HostSettings("0", 0, bytes(16), "host", [], 0, 0, 0, 1 << 20), bundle)
    boot = frames.Boot("program", [], encode(None), b"", b"")
    steps = [host.step(number * 10**9, 1_000_000, [boot]) for number in range(4)]
    host.end()
    assert [[type(effect) for effect in step.effects] for step in steps] == [[frames.Apply]] * 4


@pytest.mark.parametrize("numbers", [(0, 1, 0, 2), (1, 0, 2, 0)], ids=["judge-first", "server-first"])
def test_spare_hosts_mark_branches_unless_they_are_the_judges(tmp_path, numbers):
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "__init__.py").write_text("def boot():\n    return 1\n")
    (tmp_path / "program.py").write_text("import raft\n\ndef boot(host):\n    raft.boot()\n")
    bundle, hosts = CodeBundle.build(tmp_path, {"program": tmp_path / "program.py"}, covers=True), set()
    for number in numbers:
        settings = frames.HostSettings("0", number, bytes(16), "host", [], 0, 0, 0, 1 << 20, program="program")
        hosts.add(host := InProcessMachines(bundle).create(settings))
        host.step(0, 1_000_000, [frames.Boot("program", [], encode(None), b"", b"")])
        host.end()
        assert bundle.coverage.take() == ({0} if number else set())
    assert len(hosts) == 2
