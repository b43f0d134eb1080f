"""The checksum of a changing state, against zlib."""

import random
import zlib

from labrpc.storage.state_checksum import StateChecksum


def test_it_equals_zlibs_whatever_changes():
    draw, checksum, state = random.Random(1), StateChecksum(), bytearray(30_000)
    for _ in range(600):
        place = draw.choice([draw.randrange(300), draw.randrange(len(state)), len(state) - 40, len(state)])
        state[place : place + draw.choice([0, 1, 1, 4096])] = draw.randbytes(draw.choice([0, 1, 1, 5000]))
        assert checksum.of(bytes(state)) == zlib.crc32(state)
    assert len(state) > 100_000
