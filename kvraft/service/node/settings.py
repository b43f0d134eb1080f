"""The settings of a node, and their validation."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kvraft.service.consensus.timing import Timing
from labrpc.errors import UsageError

ADMITTED = "admitted"
"""A node puts this key into its initial metadata when it accepts a client's stream.

If the key is absent, the client must read on, because a refusal may follow.
"""

STORE = "store"
"""The key of the metadata that holds a store's id."""

TAKES_MEMBERS = ("takes-members", "yes")
"""A client sends this metadata to ask for the cluster's members on its stream."""

MOST_OPERATION_BYTES = 8 << 20
"""The upper bound for `key_bytes` plus `value_bytes` in a cluster's `Limits`."""

CLIENT_MESSAGE_BYTES = 2 << 20
"""The most bytes that a client puts into one message, unless a single operation is larger."""

MOST_SCRAPES = 8
"""How many connections the metrics port serves at once, unless `Limits.connections` is lower."""

READS = ("index", "lease", "log")


@dataclass(frozen=True)
class Limits:
    """The limits that a node imposes on its clients.

    Attributes:
        key_bytes, value_bytes: the length of a key and of a value, in UTF-8.
        message_bytes: the length of one message of a client.
        operations: how many may be under way at once, of all clients together. More are answered BUSY.
        streams: how many streams of clients may be open at once. The same limit applies separately to watches.
        connections: how many connections may be open at once, on each address that the node listens on.
        idle_seconds: how long a connection without calls stays open.
        watch_events: how many events may wait for one watcher.
        waiting_bytes: the memory budget for all waiting data: requests, replies, watches, backups, messages to peers.
    """

    key_bytes: int = 4 << 10
    value_bytes: int = 1 << 20
    message_bytes: int = 4 << 20
    operations: int = 20_000
    streams: int = 1_000
    connections: int = 2_000
    idle_seconds: float = 300.0
    watch_events: int = 10_000
    waiting_bytes: int = 128 << 20

    def __post_init__(self) -> None:
        for name, value in vars(self).items():
            if value <= 0:
                raise UsageError(f"limit {name} must be more than 0, not {value}")
        operation = self.key_bytes + self.value_bytes
        if operation > MOST_OPERATION_BYTES:
            raise UsageError(
                f"key_bytes and value_bytes add up to {operation}, more than {MOST_OPERATION_BYTES}: "
                f"nodes could not send that to each other"
            )
        if self.waiting_bytes < 16 * operation:
            raise UsageError(
                f"waiting_bytes (--max-waiting) must be at least {16 * operation}, which is 16 times the longest key "
                f"and value; not {self.waiting_bytes}"
            )
        least = max(operation, CLIENT_MESSAGE_BYTES) + (1 << 20)
        if self.message_bytes < least:
            raise UsageError(
                f"message_bytes must be at least {least}, to hold a client's batch; not {self.message_bytes}"
            )


@dataclass(frozen=True)
class Tls:
    """PEM files for TLS. If `authority` is given, callers must present a certificate that the authority has signed."""

    certificate: Path
    key: Path
    authority: Path | None = None

    def read(self) -> tuple[bytes, bytes, bytes | None]:
        """Returns the contents of (certificate, key, authority). Raises: UsageError: see `check_pem_files`."""
        check_pem_files(self.certificate, self.key, self.authority)
        authority = self.authority.read_bytes() if self.authority else None
        return self.certificate.read_bytes(), self.key.read_bytes(), authority

    def check_uses(self) -> None:
        """Checks that the certificate has not expired, and that it may be used both to answer peers and to call them.

        Raises:
            UsageError: no peer would accept the certificate.
        """
        check_pem_files(self.certificate, self.key, self.authority)
        for use in ("serverAuth", "clientAuth") if self.authority else ("serverAuth",):
            code = _verify_code(self, as_client=use == "clientAuth")
            if code == _EXPIRED:
                raise UsageError(f"--tls-cert {self.certificate} has expired; get a new certificate")
            if code == _WRONG_PURPOSE:
                raise UsageError(
                    f"--tls-cert {self.certificate} does not allow {use}. A node answers its peers and calls them, so "
                    f"its certificate needs extendedKeyUsage=serverAuth,clientAuth"
                )

    def channel_credentials(self) -> Any:
        """Returns the gRPC credentials with which this node calls its peers."""
        import grpc  # here, so that a node on another transport runs without it

        certificate, key, authority = self.read()
        return grpc.ssl_channel_credentials(authority, key, certificate)


_EXPIRED, _WRONG_PURPOSE = 10, 26  # OpenSSL's X509_V_ERR_CERT_HAS_EXPIRED and X509_V_ERR_INVALID_PURPOSE


def _verify_code(tls: Tls, *, as_client: bool) -> int:
    """Tests the certificate in an in-memory TLS handshake, and returns OpenSSL's verification error, or 0.

    The verifying side trusts the certificate itself, so no authority is needed.
    """
    import ssl

    server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
    verifier = server if as_client else client
    verifier.verify_mode, verifier.verify_flags = ssl.CERT_REQUIRED, ssl.VERIFY_X509_PARTIAL_CHAIN
    forth, back = ssl.MemoryBIO(), ssl.MemoryBIO()
    try:
        verifier.load_verify_locations(tls.certificate)
        for context in (server, client):
            context.load_cert_chain(tls.certificate, tls.key)
        for side in [client.wrap_bio(back, forth), server.wrap_bio(forth, back, server_side=True)] * 3:
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except ssl.SSLError as error:  # gRPC checks everything else, such as the strength of the key
        return getattr(error, "verify_code", 0)
    return 0


def check_pem_files(certificate: Path | None, key: Path | None, authority: Path | None) -> None:
    """Raises UsageError if a file is unreadable or of the wrong kind, or if the key does not match the certificate."""
    import ssl  # here, because simulated hosts have no ssl module

    kinds = (
        ("--tls-cert", certificate, "CERTIFICATE"),
        ("--tls-key", key, "PRIVATE KEY"),
        ("--tls-ca", authority, "CERTIFICATE"),
    )
    for option, file, kind in kinds:
        try:
            if file is not None and f"{kind}-----".encode() not in file.read_bytes():
                raise UsageError(f"{file} holds no {kind.lower()} in PEM format, which {option} needs")
        except OSError as error:
            raise UsageError(f"cannot read {file}: {error.strerror} ({option})") from None
    if certificate is not None and key is not None:
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(certificate, key, password="")
        except ssl.SSLError as error:
            if error.reason in ("KEY_VALUES_MISMATCH", "NO_CERTIFICATE_ASSIGNED", None):  # gRPC checks their strength
                raise UsageError(
                    f"--tls-key {key} is not the key of --tls-cert {certificate}, has a password, or one is damaged"
                ) from None


@dataclass(frozen=True)
class Settings:
    """The configuration of one node.

    Attributes:
        id: the node's number, which is its position in `peers`.
        peers: the address of each node, "host:port", in the same order on all nodes.
        data: the node's directory.
        cluster: the cluster's name. Nodes of a cluster with another name are refused.
        listen: the address to listen on, if it is not the node's own in `peers`.
        client_listen: a second address to listen on, for clients. It has its own limit of connections, and asks for
            no certificate.
        dial: maps a peer's number or address to the address to connect to instead, such as a proxy's.
        reads: the read mode for gets that specify none: index, lease or log.
        token: the secret that clients and other nodes must present, or None if none is required.
        snapshot_bytes: the size of the log at which a snapshot is taken.
        batches: how many log entries of this leader may be under way at once. Operations that arrive meanwhile go into
            the next entry.
        metrics_port: the port at which Prometheus gets metrics, over HTTP and without a token. 0 switches it off.
        metrics_host: the address on which the metrics port listens.
        drain_seconds: how long a node that is stopping waits for the operations under way.
        founders: for a node that was added later, how many of `peers` the cluster began with. Otherwise 0.
        allow_unauthenticated: whether a port may admit callers without credentials although its address is not a
            loopback address, or although the node's other port requires certificates.
    """

    id: int
    peers: Sequence[str]
    data: Path
    cluster: str = "kvraft"
    listen: str | None = None
    client_listen: str | None = None
    dial: Mapping[Any, str] = field(default_factory=dict)
    reads: str = "index"
    token: str | None = None
    tls: Tls | None = None
    limits: Limits = field(default_factory=Limits)
    timing: Timing = field(default_factory=Timing)
    snapshot_bytes: int = 64 << 20
    batches: int = 1
    metrics_port: int = 0
    metrics_host: str = "127.0.0.1"
    drain_seconds: float = 5.0
    founders: int = 0
    allow_unauthenticated: bool = False

    def __post_init__(self) -> None:
        if not 0 <= self.id < len(self.peers):
            raise UsageError(f"id {self.id} is not in 0..{len(self.peers) - 1}, the places in the list of peers")
        check_reads(self.reads)
        for peer in self.dial:
            if isinstance(peer, int) and not 0 <= peer < len(self.peers):
                raise UsageError(f"dial names peer {peer}, which is not in 0..{len(self.peers) - 1}")
        if self.snapshot_bytes < 1 or self.batches < 1:
            raise UsageError("snapshot_bytes and batches must be at least 1")
        for option, address in (("--listen", self.listen), ("--client-listen", self.client_listen)):
            if address and not address.startswith("unix") and not address.endswith(":0"):
                try:
                    parse_peers(address)
                except UsageError as error:
                    raise UsageError(f"{option}: {error}") from None
        if len(self.peers) > 1:
            check_header("--cluster", self.cluster)
        check_header("the token", self.token or "")
        if not 0 <= self.metrics_port < 65536:
            raise UsageError(f"metrics_port {self.metrics_port} is not in 0..65535; 0 is for no metrics")

    @property
    def address(self) -> str:
        """The address that the node listens on."""
        return self.listen or self.peers[self.id]

    def address_of(self, peer: int, listed: str = "") -> str:
        """Returns the address at which to connect to `peer`.

        An override in `dial` comes first, then `listed`, then the peer's address in `peers`.
        """
        listed = listed or self.peers[peer]
        return self.dial.get(peer) or self.dial.get(listed, listed)

    @property
    def founding_size(self) -> int:
        """How many nodes the cluster began with."""
        return self.founders or len(self.peers)

    @property
    def has_joined(self) -> bool:
        """Whether this node was added to a running cluster."""
        return self.id >= self.founding_size

    @property
    def log_folder(self) -> Path:
        """The folder in `data` that holds the log and its snapshots."""
        return self.data / "raft"


def check_header(name: str, text: str) -> None:
    """Raises UsageError if gRPC cannot send `text`, the value of the setting `name`, as metadata."""
    if not (text.isascii() and text.isprintable()):
        raise UsageError(f"{name} may have only printable ASCII characters, and no line end: it is sent as a header")


def check_reads(reads: str) -> None:
    if reads not in READS:
        raise UsageError(f"reads must be one of {', '.join(READS)}, not {reads!r}")


def parse_peers(text: str) -> list[str]:
    """Parses "host:port,host:port,…" into a list of addresses.

    Raises:
        UsageError: there is no address, one is not valid, or one is there twice.
    """
    peers = [part.strip() for part in text.split(",") if part.strip()]
    for peer in peers:
        host, colon, port = peer.rpartition(":")
        if "://" in peer:
            bare = peer.partition("://")[2].partition("/")[0]
            raise UsageError(f"{peer!r} is a URL; write host:port alone, as in {bare}. --tls-ca switches TLS on")
        if any(mark in peer for mark in " ;"):
            raise UsageError(f"{peer!r} is no address; separate addresses with commas")
        if ":" in host and not host.startswith("["):
            raise UsageError(f"{peer!r} looks like IPv6, which needs brackets: write [host]:port, as in [::1]:7000")
        if not (host and colon and port.isdigit() and 0 < int(port) < 65536):
            raise UsageError(f"{peer!r} is no address; write host:port, with a port of 1..65535")
    if not peers:
        raise UsageError("there are no addresses; write host:port,host:port,…")
    if twice := sorted({peer for peer in peers if peers.count(peer) > 1}):
        raise UsageError(f"address {twice[0]} is there twice")
    return peers


def read_token(file: Path | None) -> str | None:
    """Returns the token, the only line of `file`. Raises: UsageError: the file is unreadable or has no token."""
    if file is None:
        return None
    try:
        token = file.read_text(encoding="utf-8-sig").strip()
    except (OSError, UnicodeDecodeError) as error:
        raise UsageError(f"cannot read the token file {file}: {error}") from None
    if not token or not token.isascii() or not token.isprintable() or " " in token:
        raise UsageError(f"the token file {file} must hold one line of printable characters without blanks")
    return token
