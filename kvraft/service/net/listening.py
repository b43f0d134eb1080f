"""Explains why an address cannot be listened on, and whether a later attempt may succeed."""

from __future__ import annotations

import errno
import socket

from labrpc.errors import UsageError


class NotYet(UsageError):
    """The node cannot start now, but the same command may work later."""


def is_passing(error: BaseException, host: str, port: int) -> bool:
    """Whether `error`, which was raised by binding to the address, may be temporary.

    At boot a name may not resolve yet, and an interface may lack its address. If a port is in use but nobody listens on
    it, only an outgoing connection holds it, and that will end.
    """
    if isinstance(error, socket.gaierror):
        return True
    number = getattr(error, "errno", None)
    if number == errno.EADDRINUSE:
        return not _has_listener(host, port)
    return number == errno.EADDRNOTAVAIL


def why_not(address: str) -> UsageError:
    """Returns an error that explains why gRPC could not listen on `address`.

    It finds the reason by trying to bind to the address itself.
    """
    host, _, port = address.rpartition(":")
    host, start = host.strip("[]"), f"cannot listen on {address}"
    if not port.isdigit():
        return UsageError(f"{start}: check that the socket's directory exists, and may be written")
    try:
        family, _, _, _, place = socket.getaddrinfo(host, int(port), type=socket.SOCK_STREAM)[0]
        socket.create_server(place, family=family).close()
    except (OSError, UnicodeError) as error:
        kind = NotYet if is_passing(error, host, int(port)) else UsageError
        return kind(f"{start}: {_describe(error, host)}")
    return NotYet(f"{start}: the port was taken a moment ago, or gRPC does not accept --tls-cert and --tls-key")


def _describe(error: BaseException, host: str) -> str:
    if isinstance(error, socket.gaierror):
        return f"the name {host} does not resolve ({error.strerror}); correct it, or start again once it does"
    remedies = {
        errno.EADDRINUSE: "the port is taken; ss -tnap shows by which program",
        errno.EADDRNOTAVAIL: "this machine does not have that address; correct it, or give --listen",
        errno.EACCES: "this user may not use that port; choose one above 1023",
    }
    return remedies.get(getattr(error, "errno", 0), str(error))


def _has_listener(host: str, port: int) -> bool:
    try:
        socket.create_connection((host or "localhost", port), timeout=1.0).close()
    except ConnectionRefusedError:
        return False
    except OSError:  # a listener whose backlog is full does not answer
        pass
    return True
