"""A host that is booted again keeps its modules if nothing in them can have changed. Otherwise it makes them anew."""

from pathlib import Path
from types import ModuleType

import pytest

from labrpc.hosts.code.bundle import CodeBundle
from labrpc.hosts.code.definitions import Definitions
from labrpc.virtual.host import Host
from labrpc.wire import frames
from labrpc.wire.codec import encode
from labrpc.wire.frames import HostSettings

SOURCE = """
import enum
import struct
from dataclasses import dataclass
from typing import NamedTuple

class Role(enum.Enum):
    LEADER = "leader"

@dataclass
class Entry:
    term: int = 0
    command: object = None

class Result(NamedTuple):
    index: int

class Server:
    LIMIT = 3
    names = {Role.LEADER: "leads"}

    def __init__(self, log=[]):
        self.log = log

    @property
    def is_new(self):
        return not self.log

NOTHING = Entry()
HEAD = struct.Struct("<Q")
TERMS = [1, 2]
count = 0

def grow():
    global count
    count += 1
"""
UNKNOWN = {
    "a lock": "import threading\nmu = threading.Lock()",
    "a cache": "import functools\n@functools.cache\ndef square(n):\n    return n * n",
    "an object with slots": "class Box:\n    __slots__ = ('x', '__dict__')\nbox = Box()",
    "a subclass of list": "class Log(list):\n    pass\nlog = Log()",
    "an iterator": "numbers = iter(range(9))",
    "a closure": "def make():\n    seen = bytearray()\n    return lambda: seen\nlook = make()",
}


def module(source: str) -> ModuleType:
    made = ModuleType("raft")
    exec(source, made.__dict__)
    return made


def test_what_is_only_used_can_be_used_again():
    raft = module(SOURCE)
    definitions = Definitions([raft])
    assert raft.Server().is_new
    assert raft.Entry(3) != raft.NOTHING
    assert definitions.restore()


@pytest.mark.parametrize("more", UNKNOWN.values(), ids=UNKNOWN)
def test_what_may_change_without_a_trace_is_not_trusted(more):
    assert not Definitions([module(SOURCE + more)]).restore()


def test_a_second_boot_finds_nothing_that_the_first_one_left(tmp_path: Path):
    """The server counts its boots in a global and in a class, and leaves a thread behind."""
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "__init__.py").write_text(
        "import threading, time\n"
        "boots = 0\n"
        "class Server:\n"
        "    boots = 0\n"
        "def boot():\n"
        "    global boots\n"
        "    boots += 1\n"
        "    Server.boots += 1\n"
        "    threading.Thread(target=time.sleep, args=(9,)).start()\n"
        "    return boots, Server.boots, threading.active_count()\n"
    )
    program = tmp_path / "program.py"
    program.write_text("import raft\n\ndef boot(host):\n    host.apply(raft.boot())\n")
    host = Host(
        HostSettings("0", 1, bytes(16), "host", [], 0, 0, 0, 1 << 20), CodeBundle.build(tmp_path, {"program": program})
    )
    boot = frames.Boot("program", [], encode(None), b"", b"")
    told, now = [], 0
    for _ in range(5):
        step = host.step(now, 1_000_000, [boot])
        now = step.clock
        told += [effect.payload for effect in step.effects]
    host.end()
    assert told == [encode((1, 1, 2))] * 5
