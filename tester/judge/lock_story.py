"""Describes how a clerk came to lose a lock, for a verdict.

    the holder:  acquire is called --put--> acquire returns --------> release is called --put--> release returns
    another:                        put "before …"        put "while …"         put "before …"    put "after …"

A put counts at the moment when the server sends its OK, even if that reply is lost.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from labrpc.wire.codec import Record
from tester.trace.payload_decoding import err_of
from tester.trace.run_elements import Call, RunTrace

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


def latest_call(trace: RunTrace, clerk: str, name: str, key: str, other_than: Call | None = None) -> Call | None:
    """Returns the latest call of `name`, such as "acquire", that `clerk` has made for the lock `key`."""
    calls = (call for call in reversed(trace.calls) if (call.host, call.name, call.args) == (clerk, name, (key,)))
    return next((call for call in calls if call is not other_than), None)


class _Write(NamedTuple):
    """A put that has taken effect. `sent` and `accepted` are the numbers of its request's and its reply's events."""

    clerk: str
    key: object
    value: object
    sent: int
    accepted: int


def lock_story(trace: RunTrace, holder: str, key: str, taking: Call | None = None) -> LockStory:
    """`taking` is the `acquire` that took the lock away. It may be the holder's own, through a second `Lock`."""
    acquire = latest_call(trace, holder, "acquire", key, other_than=taking)
    if acquire is None or acquire.end is None:
        return LockStory()
    writes = list(_writes_after(trace, acquire.order))
    if not any(write.clerk == holder for write in writes):
        text = f"clerk {holder[1:]}'s acquire() returned though none of its puts was answered with OK"
        return LockStory(text, holder, acquire.end_order, (acquire.order, acquire.end_order))

    writes = [write for write in writes if write.key == key]
    own = max((write.accepted for write in writes if write.clerk == holder), default=acquire.end_order)
    for write in writes:
        if write.accepted > own:
            return _overwritten(acquire, latest_call(trace, holder, "release", key), own, write)
    return LockStory()


def _writes_after(trace: RunTrace, event: int) -> Iterator[_Write]:
    for reply in trace.messages.values():
        if reply.order <= event or reply.method != "KV.put" or err_of(reply.body) != "OK":
            continue
        request = trace.messages.get(reply.reply_to)
        if request is not None and isinstance(request.body, Record):
            fields = request.body.fields
            yield _Write(request.source, fields.get("key"), fields.get("value"), request.order, reply.order)


def _overwritten(acquire: Call, release: Call | None, own: int, write: _Write) -> LockStory:
    """Tells how another clerk's `write` followed the holder's last one, which was accepted in the event `own`."""
    holder = f"clerk {acquire.host[1:]}"
    value = write.value
    if isinstance(value, str) and len(value) > _LONGEST_VALUE:
        value = f"{value[:_LONGEST_VALUE]}…"
    wrote = f"clerk {write.clerk[1:]} wrote {value!r} into lock {write.key!r}"

    if release is not None and acquire.order < release.order < write.accepted:
        if release.order < own:
            # The holder had given the lock up, so the other clerk was free to write.
            text = f"{wrote} after {holder}'s release() had written it"
            return LockStory(text, acquire.host, own, (own, write.accepted))
        when = f"before {holder}'s release() had written it"
    elif write.accepted > acquire.end_order:
        when = f"while {holder} held it"
    else:
        when = f"before {holder}'s acquire() returned"
    return LockStory(f"{wrote} {when}", write.clerk, write.sent, (write.sent, write.accepted))
