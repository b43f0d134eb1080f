"""Watches a host's copy of grpcio's Python code, so that reports can show messages and the exceptions of handlers."""

from __future__ import annotations

import functools
import inspect
import sys
from collections.abc import Callable
from types import ModuleType
from typing import Any

from labrpc.machine.grpc.core import refuse
from labrpc.machine.grpc.operations import Incoming, Outgoing
from labrpc.machine.kernel import current_host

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
    if not getattr(error, "_lab_is_explained", False):
        host.warn_of_caught(error, "gRPC has caught an exception and only logged it")


def _warn_of_none(method: str, handler: Any) -> bool:
    """Warns that `handler` has returned None. Returns False instead if it is not a function of the program."""
    host: Any = current_host()
    code = getattr(inspect.unwrap(getattr(handler, "func", handler)), "__code__", None)
    if code is None or not host.is_server_file(code.co_filename):
        return False
    text = f"the gRPC call {method} fails because its handler returned None instead of a reply; see {code.co_qualname}"
    host.warn("error", lambda: text, f"{host.short_path(code.co_filename)}:{code.co_firstlineno}")
    return True


def reply_serializer(serializer: Callable[[Any], Any], method: str, handler: Any) -> Callable[[Any], Any]:
    """Returns a serializer that blames `handler` if it fails on None. Some serializers, such as JSON's, accept None."""

    def serialize(reply: object) -> Any:
        try:
            return serializer(reply)
        except Exception as error:
            vars(error)["_lab_is_explained"] = reply is None and _warn_of_none(method, handler)
            raise

    return serialize


def _watch_replies(names: dict[str, Any]) -> None:
    """Wraps the functions in which the module `grpc._server` runs a handler with one reply, and one with a stream."""
    old_unary, old_stream = names["_unary_response_in_pool"], names["_stream_response_in_pool"]

    @functools.wraps(old_unary)
    def unary(event: Any, state: object, handler: Any, *rest: Any) -> None:
        *others, serializer = rest
        old_unary(
            event, state, handler, *others, serializer and reply_serializer(serializer, event.call.method, handler)
        )

    @functools.wraps(old_stream)
    def stream(event: Any, state: object, handler: Any, *rest: object) -> None:
        @functools.wraps(handler)
        def watched(request: object, context: object, *callback: object) -> object:
            replies = handler(request, context, *callback)
            if replies is None and not callback:
                _warn_of_none(event.call.method, handler)
            return replies

        old_stream(event, state, watched, *rest)

    names.update(_unary_response_in_pool=unary, _stream_response_in_pool=stream)


def import_generated(function: str, proto_file: str) -> Any:
    """Implements `grpc.protos`, `grpc.services` and `grpc.protos_and_services` without running the native protoc."""
    stem, loader = proto_file.removesuffix(".proto").replace("/", "."), current_host().loader
    names = [stem + suffix for word, suffix in (("protos", "_pb2"), ("services", "_pb2_grpc")) if word in function]
    try:
        modules = tuple(map(loader.import_module, names))
    except ModuleNotFoundError:
        remedy = f"first run python -m grpc_tools.protoc -I. --python_out=. --grpc_python_out=. {proto_file}"
        refuse(f"compiling {proto_file} in grpc.{function}", remedy)
    return modules if modules[1:] else modules[0]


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
    """Patches one of grpcio's modules after its import. `labrpc.machine.libraries.grpcio` has checked the names."""
    names = vars(module)
    names["_LOGGER"] = _Logger(names["_LOGGER"])
    if {"_unary_response_in_pool", "_stream_response_in_pool"} <= names.keys():
        _watch_replies(names)
    if module.__name__ == "grpc._common":
        old_serialize, old_deserialize = names["serialize"], names["deserialize"]

        def serialize(message: object, serializer: Converter) -> Any:
            return serialized(old_serialize(message, serializer), message)

        def deserialize(data: object, deserializer: Converter) -> Any:
            return deserialized(data, lambda plain: old_deserialize(plain, deserializer))

        names.update(serialize=serialize, deserialize=deserialize)
