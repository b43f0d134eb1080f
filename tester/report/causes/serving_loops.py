"""Tells the start of a single-threaded server from its handling of a request. Both run in one call, such as `main`."""

from __future__ import annotations

import ast

from tester.report.causes.steps import Step

__all__ = ["start_of_serving"]

_SERVING = frozenset({"handle_request", "serve_forever"})
"""The methods of `socketserver` that call a handler."""
_LISTENING = frozenset({"accept", "recvfrom", "select"})


def start_of_serving(handling: Step) -> int:
    """Returns the trail position from which on the thread of `handling` has served sockets, or 0 if it serves none."""
    received = handling.of.received_before(handling)
    if received is not None and received.value:  # an RPC; the data of a socket has no value
        return 0
    for caller in reversed(handling.callers()[1:]):
        if not _SERVING.isdisjoint(caller.code.calls):
            return caller.position + 1
    for caller in reversed(handling.callers()):
        for loop in caller.code.loops:
            if any(isinstance(node, ast.Attribute) and node.attr in _LISTENING for node in ast.walk(loop.node)):
                return next(step.position for step in caller.frame.steps if loop in step.turns)
    return 0
