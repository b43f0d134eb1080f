"""Checks the results of a test's calls on hosts. A result of the wrong type is a mistake of the server or clerk.

A server's process may answer anything. Tests only ever see values of the types below.
"""

from __future__ import annotations

from typing import Any

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule
from labrpc.errors import CodeFault
from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.journal_search import call_events
from tester.base.text import short_repr

__all__ = ["RESULT_TYPES", "checked"]

RESULT_TYPES = Rule(
    "result-types",
    "When the test calls a method, the method returns a value of the documented type.",
    kind="safety",
    observes="The value that the method returned.",
)
"""Facts: `call`, the method's name."""

_COUNT, _FLAG, _TEXT = (int,), (bool, int), (str,)
_SHAPES: dict[str, tuple[tuple[type, ...], ...] | tuple[type, ...]] = {
    "acquire": (type(None),),
    "commit": _TEXT,
    "counter": _COUNT,
    "get": (_TEXT, _COUNT, _TEXT),
    "get_state": (_COUNT, _FLAG),
    "kept_bytes": _COUNT,
    "largest_field": _TEXT,
    "persist_bytes": _COUNT,
    "put": _TEXT,
    "release": (type(None),),
    "send": (_TEXT, (object,)),
    "snapshot_bytes": _COUNT,
    "start": (_COUNT, _COUNT, _FLAG),
    "submit": (_TEXT, (object,)),
}
"""The name of a call -> the types that its result may have. If the result is a tuple: the types for each item."""

_LARGEST = 1 << 64
"""The limit on the absolute value of an integer in a result."""

_LONGEST = 60
"""How many characters of a result an error message shows."""


def checked(host: str, control: str, value: Any, coordinator: Coordinator | None = None) -> Any:
    """Checks the type of `value`, which `host` returned from the call `control`, and returns `value`.

    None is always allowed, because a host that is down returns None. With `coordinator`, the verdict names the
    running task's latest call.

    Raises:
        CodeFault: `control` does not return values of this type.
    """
    shape = _SHAPES.get(control)
    if shape is None or value is None or _fits(value, shape):
        return value
    text = f"{host_title(host)}: {control}() returned {short_repr(value, _LONGEST)}, which has the wrong type"
    events = call_events(coordinator.running_task.control)(coordinator.journal) if coordinator else []
    raise RESULT_TYPES.broken(text, host, events=events, call=control).error(CodeFault)


def _fits(value: Any, shape: Any) -> bool:
    if isinstance(shape[0], tuple):
        return isinstance(value, (tuple, list)) and len(value) == len(shape) and all(map(_fits, value, shape))
    return object in shape or (type(value) in shape and (type(value) is not int or -_LARGEST < value < _LARGEST))
