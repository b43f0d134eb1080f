"""A list that a host encodes again gives the bytes of its present value, whatever has changed in between."""

import random
import types

import pytest

from labrpc import encode
from labrpc.base import context
from labrpc.wire import codec


@pytest.fixture
def on_host(monkeypatch):
    host = types.SimpleNamespace(registry=codec.Registry())

    def encode_there(value):
        with monkeypatch.context() as patch:
            patch.setattr(context, "here", lambda: host)
            return encode(value)

    return encode_there


@pytest.mark.slow
@pytest.mark.parametrize(("length", "changes"), [(90, 300), (65_530, 10)])
def test_a_list_of_bytes_is_encoded_as_outside_hosts(on_host, length, changes):
    draw, log = random.Random(1), [b"%d" % number for number in range(length)]
    for _ in range(changes):
        place = draw.choice([len(log), len(log) - 3, draw.randrange(len(log))])
        log[place : place + draw.randrange(9)] = [draw.randbytes(draw.choice([0, 300]))] * draw.choice([0, 1, 15, 16])
        for value in ([*log, draw.choice([(1, 2), bytearray(1), b""])], log, log)[draw.randrange(3) :]:
            assert on_host(("log", value)) == encode(("log", value))
    assert on_host(several := [log, log, [*log, b"more"], log]) == encode(several)
