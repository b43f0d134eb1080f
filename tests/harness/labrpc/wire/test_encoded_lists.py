"""A list that a host encodes again gives the bytes of its present value, whatever has changed in between."""

import dataclasses
import random
import types

import pytest

from labrpc import encode, message
from labrpc.base import context
from labrpc.wire import codec


@message
@dataclasses.dataclass
class Write:
    key: str
    value: object


@message
@dataclasses.dataclass(frozen=True)
class Read:
    key: str


@pytest.fixture
def on_host(monkeypatch):
    host = types.SimpleNamespace(registry=codec.Registry())

    def encode_there(value):
        with monkeypatch.context() as patch:
            patch.setattr(context, "here", lambda: host)
            return encode(value)

    return encode_there


def new_log():
    return [Read("a") if number % 3 else Write("b", {"x": [1], "y": [], "z": 1}) for number in range(40)]


CHANGES = [
    "log.append(Read('new'))",
    "del log[30:]",
    "log[30:] = [Read('other')] * 12",
    "log[3].key = 'c'",
    "vars(log[3])['key'] = 'c'",
    "object.__setattr__(log[4], 'key', 'c')",
    "log[3].value['z'] = True",
    "log[3].value['w'] = log[3].value.pop('z')",
    "log[3].value['y'].append(log[3].value['x'].pop())",
    "log[3].value['x'][0] = 1.0",
]


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_is_encoded(on_host, change):
    log = new_log()
    before = [on_host(log) for _ in range(3)]
    assert before == [encode(log)] * 3
    exec(change, {"log": log, "Read": Read})
    assert on_host(log) == encode(log) != before[0]


def test_a_change_in_any_other_object_is_encoded(on_host):
    log = [*new_log(), Write("c", bytearray(b"a"))]
    for _ in range(3):
        on_host(log)
    log[-1].value[0] = 98
    assert on_host(log) == encode(log)


def test_only_new_entries_are_encoded(on_host, monkeypatch):
    log = new_log()
    for _ in range(2):
        on_host(log)
    log.append(Read("new"))
    plain, seen = codec._plain, []
    monkeypatch.setattr(codec, "_plain", lambda value, *way: (seen.append(value), plain(value, *way))[1])
    on_host(log)
    assert seen == [log, Read("new")]


@pytest.mark.parametrize(("length", "changes"), [(90, 300), (65_530, 10)])
def test_a_list_of_bytes_is_encoded_as_outside_hosts(on_host, length, changes):
    draw, log = random.Random(1), [b"%d" % number for number in range(length)]
    for _ in range(changes):
        place = draw.choice([len(log), len(log) - 3, draw.randrange(len(log))])
        log[place : place + draw.randrange(9)] = [draw.randbytes(draw.choice([0, 300]))] * draw.choice([0, 1, 15, 16])
        for value in ([*log, draw.choice([(1, 2), bytearray(1), b""])], log, log)[draw.randrange(3) :]:
            assert on_host(Write("log", value)) == encode(Write("log", value))
    assert on_host(several := [log, log, [*log, b"more"], log]) == encode(several)
