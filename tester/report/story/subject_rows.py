"""Adds the requests about a failure's subject to its story, with what they have changed."""

from __future__ import annotations

import re
from collections.abc import Mapping

from labrpc.analysis.recording.recording import Change
from tester.report.story import wording
from tester.report.story.draft import Draft
from tester.report.story.events import Kind, StoryEvent
from tester.report.subjects.subject import Subject

_LONGEST_CHANGE = 40
_ID = re.compile(r"[\da-f-]{12,}")
_NEXT_ITEM = re.compile(r", (?=\w+(?:\[[^]]*\])* (?:=|is) )")
_PATH_TO_A_SHARD = re.compile(r"\b\w+\[\d{1,2}\]\.")
"""Matches the beginning of `shards[7].status`. The request above the row says which shard is meant."""


def add_subject(draft: Draft, subject: Subject, effects: Mapping[int, Change]) -> None:
    for exchange in (each for each in subject.told if each.order <= draft.last):
        draft.add_exchange(exchange.reply or exchange.request)
        call = exchange.call
        # Several controllers send the same requests, each for a reason of its own.
        if call is not None and call.name in ("change_to", "recover") and call.order >= subject.last_right():
            draft.add(wording.call_begins(call))
    for reply, change in effects.items():
        if reply <= draft.last and (text := _described(change)):
            draft.add(StoryEvent(Kind.CHANGE, change.origin.at, reply, change.origin.host, text))


def _described(change: Change) -> str:
    """Quotes the change, or as much of it as is short: its first item, or only where that is stored."""
    text = _PATH_TO_A_SHARD.sub("", change.text)
    texts = text, _NEXT_ITEM.split(text)[0], f"{text.partition(' = ')[0]} is set"
    return next((each for each in texts if len(_ID.sub("<A>", each)) <= _LONGEST_CHANGE), "")
