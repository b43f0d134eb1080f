"""Tells the start of a single-threaded server from its handling of a request. Both run in one call, such as `main`."""

from __future__ import annotations

import ast

from labrpc.analysis.recording.trail import Received
from tester.report.causes.steps import Step

_SERVING = frozenset({"handle_request", "serve_forever"})
"""The methods of `socketserver` that call a handler."""
_LISTENING = frozenset({"accept", "recvfrom", "select"})


def serves(step: Step) -> bool:
    """Whether `step` runs a library's loop over requests. The handlers of all requests are then its callees."""
    return not _SERVING.isdisjoint(step.code.calls)


def end_of_the_handler(serving: Step, position: int) -> Step | None:
    """Returns the last step of the handler whose result the loop `serving` sends at trail `position`, as WSGI does.

    Returns None if the library answers on its own, because no handler has run since the request arrived.
    """
    handler = next((frame for frame in reversed(serving.callees) if frame.end <= position), None)
    if handler is None:
        return None
    later_entries = (serving.of.trail[entry] for entry in serving.entries if handler.end < entry < position)
    return None if any(type(entry) is Received for entry in later_entries) else handler.steps[-1]


def start_of_serving(handling: Step) -> int:
    """Returns the trail position from which on the thread of `handling` has served sockets, or 0 if it serves none."""
    received = handling.of.received_before(handling)
    if received is not None and received.value:  # an RPC; the data of a socket has no value
        return 0
    for caller in reversed(handling.callers()[1:]):
        if serves(caller):
            return caller.position + 1
    for caller in reversed(handling.callers()):
        for loop in caller.code.loops:
            if any(isinstance(node, ast.Attribute) and node.attr in _LISTENING for node in ast.walk(loop.node)):
                return next(step.position for step in caller.frame.steps if loop in step.turns)
    return 0
