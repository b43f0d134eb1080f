"""The judge's host is booted again and again. It keeps its modules, without the state that a server left in them."""

import pytest

from labrpc.compiler.bundle import CodeBundle
from labrpc.virtual.host import Host
from labrpc.wire import frames
from labrpc.wire.codec import decode, encode
from tests.harness.labrpc.virtual import module_state
from tests.harness.labrpc.virtual.module_state import CONTAINERS, PLACES

BOOTS = 5
KEPT, NOT_KEPT = 1, BOOTS
"""How often the modules are imported."""

# name: (what the module holds, what a server sees, what it does then, imports)
CHANGES = {
    "a global": ("n = 0", "n", "globals()['n'] = 1", KEPT),
    "a new global": ("", "'n' in globals()", "globals()['n'] = 1", KEPT),
    "a value that is equal": ("n = 1", "repr(n)", "globals()['n'] = True", KEPT),
    "a class attribute": ("class S:\n    n = 0", "S.n", "S.n += 1", KEPT),
    "a deleted method": ("class S:\n    def f(self): pass", "hasattr(S, 'f')", "del S.f", KEPT),
    "a renamed key": ("d = {'a': 1}", "list(d)", "d['b'] = d.pop('a')", KEPT),
    "a library": ("", "hasattr(time, 'n')", "time.n = 1", KEPT),
    "the builtins": ("", "'n' in __builtins__", "__builtins__['n'] = 1", KEPT),
    "a thread": ("", "threading.active_count()", "threading.Thread(target=time.sleep, args=(9,)).start()", KEPT),
    "a module that a function imports": ("", "len(__import__('raft.late').late.seen)", "late.seen.append(1)", KEPT),
    "a variable of a closure": ("f = (lambda n: lambda: n)(0)", "f()", "f.__closure__[0].cell_contents = 1", NOT_KEPT),
    "a subclass of list": ("class Log(list):\n    pass\nlog = Log()", "len(log)", "log.append(1)", NOT_KEPT),
}


def boot_again_and_again(folder, source, call="host.apply(raft.look())"):
    """Returns what each boot applied, and how often the module was imported."""
    (folder / "raft").mkdir()
    (folder / "raft" / "__init__.py").write_text(f"{source}\nprint('imported')\n")
    (folder / "raft" / "late.py").write_text("seen = []\n")
    (folder / "program.py").write_text(f"import raft\n\ndef boot(host):\n    {call}\n")
    bundle = CodeBundle.build(folder, {"program": folder / "program.py"})
    host = Host(frames.HostSettings("0", 0, bytes(16), "host", [], 0, 0, 0, 1 << 20), bundle)
    boot = frames.Boot("program", [], encode(None), b"", b"")
    effects = [effect for number in range(BOOTS) for effect in host.step(number * 10**9, 1_000_000, [boot]).effects]
    host.end()
    applied = [decode(effect.payload) for effect in effects if isinstance(effect, frames.Apply)]
    return applied, len(effects) - len(applied)


@pytest.mark.parametrize("container", CONTAINERS.values(), ids=CONTAINERS)
def test_a_container_is_restored_wherever_it_is_kept(tmp_path, container):
    source = module_state.module_with((container, place) for place in PLACES.values())
    assert boot_again_and_again(tmp_path, source) == ([module_state.first_look(source)] * BOOTS, KEPT)


@pytest.mark.parametrize(("held", "seen", "done", "imports"), CHANGES.values(), ids=CHANGES)
def test_a_boot_finds_nothing_that_the_last_one_changed(tmp_path, held, seen, done, imports):
    source = f"import threading, time\n{held}\ndef look():\n    seen = {seen}\n    {done}\n    return seen\n"
    applied, imported = boot_again_and_again(tmp_path, source)
    assert (applied, imported) == (applied[:1] * BOOTS, imports)


_IN_CONSTRUCTOR = (
    "_construct = Raft.__init__\ndef _init(self, *args):\n    {}\n    _construct(self, *args)\nRaft.__init__ = _init"
)

HABITS = {
    "a logger": "import logging\n_logger = logging.getLogger(__name__)",
    "a configured logger": "import logging\nlogging.basicConfig(level=logging.WARNING)\n_logger = logging.getLogger()",
    "a lock for printing": "import threading\n_print_lock = threading.Lock()",
    "a random generator": "import random\n_generator = random.Random()",
    "a counter of requests": "import itertools\n_request_ids = itertools.count()",
    "statistics": "import collections\n_counts, _last = collections.Counter(), collections.deque(maxlen=100)",
    "a cached function": "import functools\n@functools.cache\ndef _majority(n):\n    return n // 2 + 1",
    "a constant with slots": "from dataclasses import *\n@dataclass(slots=True)\nclass _S:\n    n: int\n_s = _S(0)",
    "a path and a start time": "import datetime, pathlib\n_here, _began = pathlib.Path('.'), datetime.datetime.now()",
    "unused imports": "import asyncio, concurrent.futures, json, os, pprint, sys, traceback",
    "an import in a function": _IN_CONSTRUCTOR.format("import logging"),
}
"""Ordinary habits of Python programmers, as code at the end of raft/__init__.py."""


@pytest.mark.parametrize("habit", HABITS.values(), ids=HABITS)
def test_an_ordinary_habit_costs_no_import_at_each_boot(tmp_path, habit):
    source = f"class Raft:\n    def __init__(self): pass\n{habit}\ndef look():\n    return bool(Raft())\n"
    assert boot_again_and_again(tmp_path, source) == ([True] * BOOTS, KEPT)


@pytest.mark.slow
def test_each_boot_has_a_new_event_loop(tmp_path):
    source = "import asyncio\nfrom labrpc import host_loop\n"
    call = "raft.host_loop().call_soon_threadsafe(host.apply, 1)"
    assert boot_again_and_again(tmp_path, source, call) == ([1] * BOOTS, KEPT)
