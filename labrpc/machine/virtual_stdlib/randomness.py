"""`random`, `uuid` and `secrets` as server code on a host sees them.

These modules and `os.urandom` draw all their randomness from the host's stream `random`, so the seed determines every
value.
"""

from __future__ import annotations

import base64
import hmac
import random as real_random
import uuid as real_uuid
from typing import Any

from labrpc.machine.kernel import Kernel, current_host
from labrpc.machine.virtual_stdlib.time import EPOCH_NS

_DEFAULT_TOKEN_BYTES = 32
_SEED_BITS = 256

# 100 ns ticks from the Gregorian reform to the Unix epoch (RFC 9562, section 5.1).
_GREGORIAN_TICKS = 0x01B2_1DD2_1381_4000


def random_bits(host: Kernel, count: int) -> int:
    """Returns `count` random bits from the host's stream, as an int. Draws whole 64-bit words and drops the rest."""
    stream = host.stdlib.get("random")
    if stream is None:
        stream = host.stdlib["random"] = host.streams.stream("random")
    value = 0
    for _ in range(-(-count // 64)):
        value = value << 64 | stream.draw(1 << 64)
    return value >> (-count % 64)


def random_bytes(host: Kernel, count: int) -> bytes:
    return random_bits(host, 8 * count).to_bytes(count, "big")


# ------------------------------------------------------------------ random


class Random(real_random.Random):
    """A generator that takes its seed from the host unless it is given one."""

    __module__ = "random"

    def seed(self, a: Any = None, version: int = 2) -> None:
        super().seed(random_bits(current_host(), _SEED_BITS) if a is None else a, version)


class SystemRandom(real_random.Random):
    """A generator that takes every number from the host, like `os.urandom`."""

    __module__ = "random"

    def random(self) -> float:
        return random_bits(current_host(), 53) * 2.0**-53

    def getrandbits(self, k: int, /) -> int:
        if k < 0:
            raise ValueError("number of bits must be non-negative")
        return random_bits(current_host(), k)

    def randbytes(self, n: int) -> bytes:
        return random_bytes(current_host(), n)

    def seed(self, *args: Any, **kwargs: Any) -> None:
        """Has no effect."""

    def _no_state(self, *args: Any, **kwargs: Any) -> Any:
        raise NotImplementedError("System entropy source does not have state.")

    getstate = setstate = _no_state


def random_namespace(host: Kernel) -> dict[str, Any]:
    """Returns the contents of a host's `random` module. Its functions share one generator, seeded by the host."""
    shared = Random(random_bits(host, _SEED_BITS))
    contents: dict[str, Any] = {"__all__": list(real_random.__all__), "Random": Random, "SystemRandom": SystemRandom}
    for name in real_random.__all__:
        if name not in contents:
            contents[name] = getattr(shared, name)
    return contents


# ------------------------------------------------------------------ uuid


def uuid_namespace(host: Kernel) -> dict[str, Any]:
    node = random_bits(host, 48) | 1 << 40  # with the multicast bit, which no network card's address has
    last_ticks = last_counted = 0

    def getnode() -> int:
        return node

    def ticks() -> int:
        nonlocal last_ticks
        last_ticks = max((EPOCH_NS + host.monotonic_ns()) // 100 + _GREGORIAN_TICKS, last_ticks + 1)
        return last_ticks

    def uuid1(node: int | None = None, clock_seq: int | None = None) -> real_uuid.UUID:
        now = ticks()
        sequence = random_bits(host, 14) if clock_seq is None else clock_seq
        time_low, time_mid, time_high = now & 0xFFFFFFFF, now >> 32 & 0xFFFF, now >> 48 & 0x0FFF
        source = getnode() if node is None else node
        fields = (time_low, time_mid, time_high, sequence >> 8 & 0x3F, sequence & 0xFF, source)
        return real_uuid.UUID(fields=fields, version=1)

    def uuid4() -> real_uuid.UUID:
        return real_uuid.UUID(int=random_bits(host, 128), version=4)

    def uuid6(node: int | None = None, clock_seq: int | None = None) -> real_uuid.UUID:
        now = ticks()
        sequence = random_bits(host, 14) if clock_seq is None else clock_seq & 0x3FFF
        source = getnode() if node is None else node & 0xFFFFFFFFFFFF
        return real_uuid.UUID(int=now >> 12 << 80 | (now & 0xFFF) << 64 | sequence << 48 | source, version=6)

    def uuid7() -> real_uuid.UUID:
        nonlocal last_counted  # the milliseconds, followed by a 42-bit counter within one millisecond
        milliseconds = (EPOCH_NS + host.monotonic_ns()) // 1_000_000
        is_later = milliseconds > last_counted >> 42
        last_counted = milliseconds << 42 | random_bits(host, 41) if is_later else last_counted + 1
        high, low = last_counted >> 30, last_counted & 0x3FFFFFFF
        number = high >> 12 << 80 | (high & 0xFFF) << 64 | low << 32 | random_bits(host, 32)
        return real_uuid.UUID(int=number, version=7)

    def uuid8(a: int | None = None, b: int | None = None, c: int | None = None) -> real_uuid.UUID:
        parts = (random_bits(host, size) if part is None else part for part, size in ((a, 48), (b, 12), (c, 62)))
        return real_uuid.uuid8(*parts)

    kept = (
        "NAMESPACE_DNS",
        "NAMESPACE_OID",
        "NAMESPACE_URL",
        "NAMESPACE_X500",
        "NIL",
        "MAX",
        "SafeUUID",
        "UUID",
        "RESERVED_FUTURE",
        "RESERVED_MICROSOFT",
        "RESERVED_NCS",
        "RFC_4122",
        "uuid3",
        "uuid5",
    )
    contents = {name: getattr(real_uuid, name) for name in kept}
    return {
        **contents,
        "getnode": getnode,
        "uuid1": uuid1,
        "uuid4": uuid4,
        "uuid6": uuid6,
        "uuid7": uuid7,
        "uuid8": uuid8,
    }


# ------------------------------------------------------------------ secrets


def token_bytes(nbytes: int | None = None) -> bytes:
    return random_bytes(current_host(), _DEFAULT_TOKEN_BYTES if nbytes is None else nbytes)


def token_hex(nbytes: int | None = None) -> str:
    return token_bytes(nbytes).hex()


def token_urlsafe(nbytes: int | None = None) -> str:
    return base64.urlsafe_b64encode(token_bytes(nbytes)).rstrip(b"=").decode("ascii")


def randbelow(exclusive_upper_bound: int) -> int:
    if exclusive_upper_bound <= 0:
        raise ValueError("Upper bound must be positive.")
    return SystemRandom().randrange(exclusive_upper_bound)


def secrets_namespace() -> dict[str, Any]:
    system = SystemRandom()
    return {
        "DEFAULT_ENTROPY": _DEFAULT_TOKEN_BYTES,
        "SystemRandom": SystemRandom,
        "choice": system.choice,
        "compare_digest": hmac.compare_digest,
        "randbelow": randbelow,
        "randbits": system.getrandbits,
        "token_bytes": token_bytes,
        "token_hex": token_hex,
        "token_urlsafe": token_urlsafe,
    }
