"""Translates a host's diagnosis for display. Its own words are part of the journal hash, so they never change."""

from __future__ import annotations

import re

from labrpc.base.host_names import host_title

__all__ = ["displayed"]

_PHRASES = {
    " is no handler: put @rpc": " is not an RPC handler; put @rpc",
    "; what goes on for ever needs a thread of its own": "; run an endless loop in a thread of its own",
    ", its annotation says ": ", but its return annotation says ",
    " arguments, must take one message": " arguments, but must take exactly one message",
}
_BARE_NAME = re.compile(r"(?<=UsageError: )\S+(?= (?:cannot read the argument of|has no service|has no method \w+\.))")


def displayed(text: str) -> str:
    for hashed, shown in _PHRASES.items():
        text = text.replace(hashed, shown)
    return _BARE_NAME.sub(lambda name: host_title(name[0]), text)
