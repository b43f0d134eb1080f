"""Reads the addresses and options that a program gives to gRPC, and reports those that are not simulated."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable

from labrpc.machine.grpc.core import refuse
from labrpc.machine.grpc.operations import text_of
from labrpc.machine.kernel import current_host
from labrpc.machine.sockets.endpoints import Address

GivenOptions = Iterable[tuple[str | bytes, object]] | None

_NUMBERS = {
    "grpc.initial_reconnect_backoff_ms": 1000,
    "grpc.max_reconnect_backoff_ms": 120_000,
    "grpc.min_reconnect_backoff_ms": 20_000,  # despite its name, this is how long an attempt to connect may take
    "grpc.max_receive_message_length": 4 << 20,
    "grpc.max_send_message_length": -1,
    "grpc.use_local_subchannel_pool": 0,
}
"""The numeric options that are simulated, with their defaults."""
_USER_AGENTS = "grpc.primary_user_agent", "grpc.secondary_user_agent"
_WITHOUT_EFFECT = (
    "grpc.default_compression_algorithm",
    "grpc.enable_http_proxy",
    "grpc.enable_retries",
    "grpc.lb_policy_name",
    "grpc.so_reuseport",
)
"""These options need no warning, because a host has no proxy and no retry policy, and each name has one address."""

_OTHER_SCHEMES = "google-c2p:", "unix:", "unix-abstract:", "vsock:", "xds:"
_SCHEME = re.compile(r"^(dns://.*/|(dns|ipv4|ipv6):(?=.*[:.]))?/*", re.IGNORECASE)
_PORT = re.compile(r"\s*\+?\d+\s*", re.ASCII)
_IPV6 = {"::": "0.0.0.0", "::1": "127.0.0.1"}


class Options:
    """The options of one channel or server. The constructor warns of those that the simulator ignores."""

    def __init__(self, given: GivenOptions) -> None:
        self._given: dict[str, object] = {}
        for key, value in given or ():
            name = text_of(key)
            if name in _USER_AGENTS and isinstance(first := self._given.get(name), str | bytes):
                self._given[name] = f"{text_of(first)} {text_of(value)}" if isinstance(value, str | bytes) else first
            self._given.setdefault(name, value)
        if "grpc.service_config" in self._given:
            refuse("the gRPC option grpc.service_config", "leave it out in the test, and retry calls in your own code")
        if ignored := [key for key in self._given if key not in (*_NUMBERS, *_USER_AGENTS, *_WITHOUT_EFFECT)]:
            noun = "options" if len(ignored) > 1 else "option"
            names = f"{noun} {', '.join(ignored)}"
            current_host().warn("native", lambda: f"the simulator ignores the gRPC {names}")

    def number(self, name: str) -> int:
        value = self._given.get(f"grpc.{name}")
        return value if isinstance(value, int) else _NUMBERS[f"grpc.{name}"]

    @property
    def user_agent(self) -> bytes:
        names = (self._given.get(key) for key in _USER_AGENTS)
        return " ".join(text_of(name) for name in names if isinstance(name, str | bytes)).encode()

    @property
    def identity(self) -> object:
        """A value that is equal for channels that may share a connection."""
        if self.number("use_local_subchannel_pool"):
            return self
        return tuple(sorted((key, value) for key, value in self._given.items() if isinstance(value, str | bytes | int)))


def address_of(target: str) -> Address | None:
    """Returns the host's name and the port in a target such as `dns:///store:5000`, or None if the port is invalid."""
    if target.startswith(_OTHER_SCHEMES) or "," in target:
        refuse(f"the gRPC address {target}", "use a single address of the form host:port in the test")
    rest = _SCHEME.sub("", target)
    name, _, port = rest.rpartition(":") if ":" in rest and not rest.endswith("]") else (rest, "", "443")
    if not (_PORT.fullmatch(port) and int(port) <= 65535):
        return None
    return _as_ipv4(name) if name.startswith("[") else name, int(port)


def _as_ipv4(name: str) -> str:
    """Translates an IPv6 address in brackets, if it has an equivalent. A host has only IPv4."""
    try:
        address = ipaddress.IPv6Address(name[1:-1])
    except ValueError:
        return name
    return str(address.ipv4_mapped or _IPV6.get(str(address), name))
