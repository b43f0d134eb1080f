"""Checks the results of a test's calls on hosts. A result of the wrong type is a mistake of the server or clerk.

A server's process may answer anything. Tests only ever see values of the types below.
"""

from __future__ import annotations

from types import NoneType
from typing import Any, NamedTuple

from labrpc.base.host_names import host_title
from labrpc.base.verdict import Rule
from labrpc.errors import CodeFault
from labrpc.simulation.coordinator import Coordinator
from labrpc.wire.journal_search import call_events
from tester.base.text import short_repr

RESULT_TYPES = Rule(
    "result-types",
    "When the test calls a method, the method returns a value of the documented type.",
    kind="safety",
    observes="The value that the method returned.",
)
"""Facts: `call`, the method's name."""


class _Expected(NamedTuple):
    """What a call may return.

    Attributes:
        words: how a verdict describes such a result.
        shape: the types that the result may have. If the result is a tuple, the types for each of its items.
    """

    words: str
    shape: tuple[tuple[type, ...], ...] | tuple[type, ...]


_COUNT, _FLAG, _TEXT, _ANY = (int,), (bool, int), (str,), (object,)
_NOTHING = _Expected("None", (NoneType,))
_NUMBER = _Expected("an int", _COUNT)
_TRUTH = _Expected("True or False", (bool,))
_EXPECTED_BY_CALL = {
    "acquire": _NOTHING,
    "change_to": _TRUTH,
    "commit": _Expected("an Outcome", _TEXT),
    "counter": _NUMBER,
    "done": _TRUTH,
    "get": _Expected("(value: str, version: int, err: Err)", (_TEXT, _COUNT, _TEXT)),
    "get_state": _Expected("(term: int, is_leader: bool)", (_COUNT, _FLAG)),
    "kept_bytes": _NUMBER,
    "largest_field": _Expected("a str", _TEXT),
    "persist_bytes": _NUMBER,
    "put": _Expected("an Err", _TEXT),
    "release": _NOTHING,
    "send": _Expected("(err: Err, state)", (_TEXT, _ANY)),
    "snapshot_bytes": _NUMBER,
    "start": _Expected("(index: int, term: int, is_leader: bool)", (_COUNT, _COUNT, _FLAG)),
    # The tests take every `err` but OK for a refusal, so None does no harm in place of WRONG_LEADER.
    "submit": _Expected("(err: Err, result)", ((str, NoneType), _ANY)),
}

_LARGEST = 1 << 64
"""The limit on the absolute value of an integer in a result."""

_LONGEST = 60
"""How many characters of a result an error message shows."""


def checked(host: str, control: str, value: Any, coordinator: Coordinator | None = None) -> Any:
    """Checks the type of `value`, which `host` returned from the call `control`, and returns `value`.

    A host that is down, or that stops during the call, gives None too. Only `coordinator` can tell that from a method
    which has returned None, so without it None is always allowed. With it, the call must be the running task's latest.

    Raises:
        CodeFault: `control` does not return values of this type.
    """
    expected = _EXPECTED_BY_CALL.get(control)
    if expected is None or _fits(value, expected.shape):
        return value
    # Storms often call hosts that are down, so those calls must not search the journal.
    if value is None and (coordinator is None or not coordinator.is_up(host)):
        return None
    events = call_events(coordinator.running_task.control)(coordinator.journal) if coordinator else []
    has_returned = len(events) == 2
    if value is None and not has_returned:  # the host has restarted since the call
        return None
    text = f"{host_title(host)}: {control}() returned {short_repr(value, _LONGEST)}, expected {expected.words}"
    raise RESULT_TYPES.broken(text, host, events=events, call=control).error(CodeFault)


def _fits(value: Any, shape: Any) -> bool:
    if isinstance(shape[0], tuple):
        return (
            isinstance(value, (tuple, list)) and len(value) == len(shape) and all(map(_fits, value, shape, strict=True))
        )
    return object in shape or (type(value) in shape and (type(value) is not int or -_LARGEST < value < _LARGEST))
