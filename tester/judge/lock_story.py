"""Describes how a clerk came to lose a lock, for a verdict.

    the holder:  acquire is called --put--> acquire returns --------> release is called --put--> release returns
    another:                        put "before …"        put "while …"         put "before …"    put "after …"

A put counts at the moment when the server sends its OK, even if that reply is lost.
"""

from __future__ import annotations

from typing import NamedTuple

from labrpc.wire.codec import Record
from tester.judge.trace.payload_decoding import err_of
from tester.judge.trace.run_elements import Call, RunTrace

__all__ = ["LockStory", "latest_call", "lock_story"]

_LONGEST_VALUE = 200


class LockStory(NamedTuple):
    """What has happened to a lock since its holder asked for it.

    Attributes:
        text: a clause for the verdict, or "" if the journal shows nothing but the holder's own puts.
        culprit: the clerk whose event is `blamed`.
        events: the numbers of the events that `text` speaks of.
    """

    text: str = ""
    culprit: str = ""
    blamed: int = 0
    events: tuple[int, ...] = ()


def latest_call(trace: RunTrace, clerk: str, name: str, key: str) -> Call | None:
    """Returns the latest call of `name`, such as "acquire", that `clerk` has made for the lock `key`."""
    return next(
        (call for call in trace.calls[::-1] if (call.host, call.name, call.args) == (clerk, name, (key,))), None
    )


def lock_story(trace: RunTrace, holder: str, key: str) -> LockStory:
    acquire, release = (latest_call(trace, holder, name, key) for name in ("acquire", "release"))
    if acquire is None or acquire.end is None:
        return LockStory()
    writes = [
        (request, reply)
        for reply in trace.messages.values()
        if reply.order > acquire.order and reply.method == "KV.put" and err_of(reply.body) == "OK"
        if (request := trace.messages.get(reply.reply_to)) and isinstance(request.body, Record)
    ]
    who = f"clerk {holder[1:]}"
    if not any(request.source == holder for request, _ in writes):
        text = f"{who}'s acquire() returned though none of its puts took effect"
        return LockStory(text, holder, acquire.end_order, (acquire.order, acquire.end_order))
    writes = [(request, reply) for request, reply in writes if request.body.fields.get("key") == key]
    own = max((reply.order for request, reply in writes if request.source == holder), default=acquire.end_order)
    for request, reply in (write for write in writes if write[1].order > own):
        value = request.body.fields.get("value")
        value = f"{value[:_LONGEST_VALUE]}…" if isinstance(value, str) and len(value) > _LONGEST_VALUE else value
        wrote = f"clerk {request.source[1:]} wrote {value!r} into lock {key!r}"
        when = f"while {who} held it" if reply.order > acquire.end_order else f"before {who}'s acquire() returned"
        if release is not None and acquire.order < release.order < reply.order:
            if release.order < own:
                return LockStory(f"{wrote} after {who}'s release() had written it", holder, own, (own, reply.order))
            when = f"before {who}'s release() had written it"
        return LockStory(f"{wrote} {when}", request.source, request.order, (request.order, reply.order))
    return LockStory()
