"""Watches a host's copy of grpcio's Python code, so that reports can show messages and the exceptions of handlers."""

from __future__ import annotations

import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

from labrpc.virtual.grpc.operations import Incoming, Outgoing
from labrpc.virtual.kernel import current_host

__all__ = ["adapt", "deserialized", "serialized", "warn_of"]

Converter = Callable[[Any], Any] | None


def serialized(data: object, value: object) -> Any:
    """Returns `data`, the serialized form of `value`, as bytes that remember `value`."""
    if not isinstance(data, bytes):
        return data
    marked = Outgoing(data)
    marked.value = value
    return marked


def deserialized(data: object, convert: Callable[[Any], Any]) -> Any:
    """Deserializes `data` with `convert`, and tells the host which frame has carried the result."""
    if not isinstance(data, Incoming):
        return convert(data)
    host: Any = current_host()
    host.received_by_grpc(data.key, value := convert(bytes(data)))
    return value


def warn_of(error: BaseException) -> None:
    """Warns of an exception from the program's code that gRPC has caught."""
    host: Any = current_host()
    host.warn_of_caught(error, "gRPC has caught an exception and only logged it")


class _Logger:
    """Wraps one of grpcio's loggers, and warns of each exception that grpcio logs when it catches it."""

    def __init__(self, logger: Any) -> None:
        self._logger = logger

    def __getattr__(self, name: str) -> Any:
        error = sys.exception() if name in ("error", "exception") else None
        if error is not None and error.__traceback__ is not None and error.__traceback__.tb_frame is sys._getframe(1):
            warn_of(error)
        return getattr(self._logger, name)


def adapt(module: ModuleType) -> None:
    """Patches one of grpcio's modules after its import. `labrpc.hosts.code.libraries.grpcio` has checked the names."""
    names = vars(module)
    names["_LOGGER"] = _Logger(names["_LOGGER"])
    if module.__name__ == "grpc._common":
        old_serialize, old_deserialize = names["serialize"], names["deserialize"]

        def serialize(message: object, serializer: Converter) -> Any:
            return serialized(old_serialize(message, serializer), message)

        def deserialize(data: object, deserializer: Converter) -> Any:
            return deserialized(data, lambda plain: old_deserialize(plain, deserializer))

        names.update(serialize=serialize, deserialize=deserialize)
