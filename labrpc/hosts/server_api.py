"""The API for server code: `ClientEnd` to send RPCs, `@rpc` to handle them, and `annotate` to mark the timeline.

    reply = peers[2].call("Raft.request_vote", args)      # None: lost, refused, dead or late

    class Raft:
        @rpc
        def request_vote(self, args: RequestVoteArgs) -> RequestVoteReply: ...

Arguments and replies are copied, so two servers never share an object.
"""

from __future__ import annotations

import inspect
import typing
from collections.abc import Callable, Iterator
from types import CellType, FunctionType
from typing import Any, NamedTuple

from labrpc.base import context
from labrpc.errors import UsageError

_MOST_DECORATORS = 20
_OBJECT_ATTRIBUTES = frozenset(dir(object))


class Handler(NamedTuple):
    """A bound `@rpc` method, with the annotated types of its argument and reply. A type of None accepts anything."""

    function: Callable[[Any], Any]
    argument_type: type | None
    reply_type: type | None


def rpc[F: Callable[..., Any]](function: F) -> F:
    """Decorator that lets other servers call a method as "Service.method". The method must take one argument.

    A service has the name of its class, unless the class has a `service_name`. If the argument and the result are
    annotated with classes, each call is checked against them. Other decorators may be applied above or below this one.
    An `async def` runs as a task on the server's event loop; see `host_loop`.
    """
    function.__rpc__ = True  # type: ignore[attr-defined]
    return function


def handlers_of(service: object) -> dict[str, Handler]:
    """Returns the `@rpc` handlers of `service`, keyed by "Service.method".

    Raises:
        UsageError: the service has no handlers, or a handler does not take exactly one argument.
    """
    cls, prefix = type(service), service_name(service)
    found: dict[str, Handler] = {}
    for name in sorted(_possible_handlers(cls)):
        function = getattr(cls, name, None)
        if getattr(function, "__rpc__", False) or _is_hidden_handler(function):
            argument_type, reply_type = _annotated_types(undecorated(function), f"{cls.__name__}.{name}")
            found[f"{prefix}.{name}"] = Handler(getattr(service, name), argument_type, reply_type)
    if not found:
        raise UsageError(f"service {prefix} has no handlers: mark its RPC methods with @rpc")
    return found


def _possible_handlers(cls: type) -> set[str]:
    """Returns the attribute names of `cls` that may be handlers. Undecorated methods are left out."""
    return {
        name
        for base in cls.__mro__[:-1]
        for name, member in vars(base).items()
        if type(member) is not FunctionType or member.__closure__ or member.__dict__
    } - _OBJECT_ATTRIBUTES


def service_name(service: object) -> str:
    """Returns the prefix of the service's handler names, such as "Raft" in "Raft.request_vote"."""
    name: str = getattr(type(service), "service_name", type(service).__name__)
    return name


def undecorated(function: Any) -> Any:
    """Returns the original function beneath any decorators, whether or not they use `functools.wraps`."""
    *_, innermost = _layers(getattr(function, "__func__", function))
    return innermost


def _layers(function: Any) -> Iterator[Any]:
    for _ in range(_MOST_DECORATORS):
        yield function
        inner = getattr(function, "__wrapped__", None)
        if inner is None and type(function) is FunctionType and function.__qualname__.split(".")[-2:-1] == ["<locals>"]:
            cells = (cell.cell_contents for cell in function.__closure__ or () if cell != CellType())
            wrapped = [value for value in cells if type(value) is FunctionType and "." in value.__qualname__]
            inner = wrapped[0] if len(wrapped) == 1 else None
        if inner is None:
            return
        function = inner


def _is_hidden_handler(function: Any) -> bool:
    """Whether `function` wraps an `@rpc` method. A decorator without `functools.wraps` hides the `@rpc` mark."""
    is_wrapper = type(function) is FunctionType and function.__closure__ is not None
    return is_wrapper and any(getattr(layer, "__rpc__", False) for layer in _layers(function))


class Annotation:
    """A note on the timeline. It marks an instant or, if `end` is called, the time from `annotate` to that call.

    As a context manager it lasts until the block ends or the server is gone. Any thread of the server may end it.
    """

    __slots__ = ("_host", "_number")

    def __init__(self, host: context.Environment | None, number: int) -> None:
        self._host = host
        self._number = number

    def end(self) -> None:
        """Ends the note now. Further calls do nothing."""
        host, self._host = self._host, None
        if host is not None and host is context.here():
            host.end_annotation(self._number)

    def __enter__(self) -> Annotation:
        if self._host is not None and self._host is context.here():
            self._host.prolong_annotation(self._number)
        return self

    def __exit__(self, *raised: object) -> None:
        self.end()


def annotate(tag: str, text: str) -> Annotation:
    """Puts a note on this server's lane of the timeline, without affecting the run. `tag` is the note's topic.

        annotate("vote", f"for {candidate}")                # an instant

        with annotate("election", f"term {term}"):          # an interval
            ...

        waiting = annotate("commit", f"index {index}")      # an interval from here ...
        waiting.end()                                       # ... to here, perhaps on another thread

    Notes count towards the limit on a server's output. Outside a host this does nothing, so that server code can be
    tested on its own.
    """
    host = context.here()
    return Annotation(host, 0 if host is None else host.annotate(str(tag), str(text)))


def _annotated_types(function: Any, title: str) -> tuple[type | None, type | None]:
    code = getattr(function, "__code__", None)
    if code is None or code.co_flags & inspect.CO_VARARGS:
        return None, None
    names = code.co_varnames[1 : code.co_argcount]
    if not names or len(names) - len(function.__defaults__ or ()) > 1:
        site = f"{code.co_filename}:{code.co_firstlineno}"
        raise UsageError(f"handler {title} takes {len(names)} arguments, but must take exactly one message, at {site}")
    try:
        hints = _named_classes(function)
        if any(isinstance(hint, str) for hint in hints.values()):
            hints = typing.get_type_hints(function)
    except NameError:  # a name that is imported for the type checker only
        return None, None
    return _checkable(hints.get(names[0])), _checkable(hints.get("return"))


def _named_classes(function: Any) -> dict[str, Any]:
    """Returns the annotations, with plain class names resolved. This is ten times as fast as `get_type_hints`."""
    known = function.__globals__
    hints = dict(function.__annotations__)
    for name, hint in hints.items():
        found = known.get(hint) if type(hint) is str else None
        if type(found) is type:
            hints[name] = found
    return hints


def _checkable(hint: Any) -> type | None:
    if type(hint) is type and hint is not object:  # `Any`, protocols and typed dicts have metaclasses
        return hint
    is_class = isinstance(hint, type) and typing.get_origin(hint) is None
    is_structural = typing.is_typeddict(hint) or typing.is_protocol(hint)
    return hint if is_class and not is_structural and hint not in (Any, object) else None
