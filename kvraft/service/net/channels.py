"""gRPC options for connections to a node, and advice for the operator when a connection fails."""

from __future__ import annotations

import ipaddress
import os
from typing import Any

MESSAGE_BYTES = 16 << 20
"""The longest message between nodes."""

REMOVED = "node {} was removed from the cluster"
"""The text of the NOT_FOUND status that tells a removed node to stop. Nodes compare this text: never reword it."""

PINGS = [
    ("grpc.keepalive_time_ms", 8_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),  # this is the timeout that takes effect, and its default is a minute
    ("grpc.http2.max_pings_without_data", 0),  # no limit: a watcher sends no data
    ("grpc.keepalive_permit_without_calls", 1),
]
"""gRPC keepalive options. With them, each end of a connection notices within 13 s if the other end hangs."""

_TLS_ADVICE = {
    "WRONG_VERSION_NUMBER": "that node has no TLS: leave out --tls-ca, or start it with --tls-cert and --tls-key",
    "certificate has expired": "the node's certificate has expired: start it with a new --tls-cert",
    "certificate is not yet valid": "the node's certificate is not valid yet: compare the clocks of both machines",
    "certificate purpose": "the node's --tls-cert must allow serverAuth in its extendedKeyUsage",
    "CERTIFICATE_VERIFY_FAILED": "--tls-ca must name the authority that signed the node's certificate",
    "Hostname Verification": "the node's --tls-cert must have this host in its subjectAltName",
    "is not in peer certificate": "the node's --tls-cert must have this host in its subjectAltName",
}
_HUNG_UP = ("Socket closed", "reset by peer", "Broken pipe", "End of TCP stream", "Unwrap failed", "SETTINGS frame")


def channel_options(*, may_use_proxy: bool = False) -> list[tuple[str, Any]]:
    """Returns the gRPC options for a connection that is not shared, and that notices when the other side is gone."""
    return [
        *PINGS,
        ("grpc.enable_http_proxy", int(may_use_proxy)),
        ("grpc.use_local_subchannel_pool", 1),
        ("grpc.max_receive_message_length", MESSAGE_BYTES),
        ("grpc.max_send_message_length", MESSAGE_BYTES),
        ("grpc.initial_reconnect_backoff_ms", 50),
        ("grpc.min_reconnect_backoff_ms", 4_000),  # despite its name: how long it may take to connect
        ("grpc.max_reconnect_backoff_ms", 500),
        ("grpc.enable_retries", 0),
    ]


def is_loopback(address: str) -> bool:
    """Whether "host:port" refers to this machine, judging by the text alone, without a DNS lookup."""
    host = _host(address)
    try:
        number = ipaddress.ip_address(host)
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")
    return number.is_loopback or number.is_unspecified


def is_wildcard(address: str) -> bool:
    """Whether a server that listens on "host:port" does so on all of this machine's addresses."""
    try:
        return ipaddress.ip_address(_host(address)).is_unspecified
    except ValueError:
        return False


def _host(address: str) -> str:
    return address.rpartition(":")[0].strip("[]").rstrip(".").lower()


def proxy_advice(address: str) -> str:
    """Returns advice if an environment variable may send connections to `address` through a proxy, or else ""."""
    names = [name for name in ("grpc_proxy", "https_proxy", "http_proxy") if os.environ.get(name)]
    if not names or is_loopback(address):
        return ""
    return f"{names[0]} is set: to connect without the proxy, have {address.rpartition(':')[0]} in no_proxy"


def tls_advice(detail: str, *, has_tls: bool, has_certificate: bool = False) -> str:
    """Returns advice on the TLS options for the gRPC error text `detail`, or "" if TLS is not a likely cause."""
    for sign, advice in _TLS_ADVICE.items():
        if sign in detail:
            return advice
    if not any(sign in detail for sign in _HUNG_UP):
        return ""
    if has_certificate:
        return (
            "the node hangs up: it may have reached its --max-connections, or refuse this certificate, which its "
            "--tls-ca must have signed, and which must allow clientAuth"
        )
    if has_tls:
        return "the node hangs up: it may want --tls-cert and --tls-key of its authority, or have no TLS (no --tls-ca)"
    return "the node hangs up: it may want TLS (--tls-ca), or have reached its --max-connections"
