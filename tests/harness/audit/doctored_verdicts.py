"""Made-up runs with a true verdict. The verdict becomes false if two of the events change places."""

from __future__ import annotations

import dataclasses

from msgspec.structs import replace

from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Applied, Returned
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.whole_report import examine_sentence
from tests.harness.tester.report.clues.test_claims import APPEND, VOTE, Story, append, vote
from tests.harness.tester.report.clues.test_relevance import apply

# Each function tells a story, which begins with event 6. A message is two events: it is sent, and it arrives.
# The function returns the verdict's text, its events, and two events whose order makes the verdict true.

Told = tuple[str, tuple[int, ...], tuple[int, int]]


def early_election(story: Story) -> Told:
    story.rpc("0", "1", APPEND, append(1, 0), term=1, success=True)
    story.send("1", "2", VOTE, **vote(2))
    return "asked for votes in term 2 only 3.0 ms after it heard server 0, the leader of term 1", (6, 10), (8, 11)


def old_snapshot(story: Story) -> Told:
    apply(story, "0", 5)
    story.add(Applied, "0", encode(Record("ApplyMsg", {"snapshot_valid": True, "snapshot_index": 3})))
    return "applied a snapshot of index 3 after it had applied index 5", (6, 7), (6, 7)


def applied_before_the_reply(story: Story) -> Told:
    request = story.send("0", "1", APPEND, **append(2, 1))
    apply(story, "1", 1)
    story.send("1", "0", APPEND, request, term=2, success=False)
    return "applied index 1 while it handled an AppendEntries of term 2", (6, 8), (8, 9)


def needless_maybe(story: Story) -> Told:
    call = story.begin("c0", "put")
    story.rpc("c0", "0", "KV.put", {"key": "lock"}, err="VERSION")
    story.add(Returned, "c0", call, encode("MAYBE"))
    return "returned MAYBE after its only attempt was refused", (7, 9, 11), (10, 11)


def write_to_a_held_lock(story: Story) -> Told:
    story.lock_call("c0", "acquire", "put mine")
    story.rpc("c1", "0", "KV.put", {"key": "lock", "value": ""}, err="OK")
    return "clerk 1 wrote '' into lock 'lock' while clerk 0 held it", (11, 12, 14), (11, 15)


def write_after_a_release(story: Story) -> Told:
    story.lock_call("c0", "release", "put free")
    story.rpc("c1", "0", "KV.put", {"key": "lock", "value": "mine"}, err="OK")
    return "clerk 1 wrote 'mine' into lock 'lock' after clerk 0's release() had written it", (9, 14), (9, 14)


def answer_of_a_frozen_shard(story: Story) -> Told:
    story.rpc("c0", "1.0", "KV.freeze", {"shard": 4}, err="OK")
    story.rpc("c1", "1.0", "KV.get", {"key": "a"}, err="OK")
    text = "group 1 answered a get with OK, though it had answered the freeze of shard 4 (number 2) at 0.003 s"
    return text, (8, 10, 12), (7, 10)


STORIES = {
    Check.ELECTION_AFTER_A_RESET: early_election,
    Check.SNAPSHOT_GOES_BACK: old_snapshot,
    Check.APPLIED_DURING_AN_APPEND: applied_before_the_reply,
    Check.ONLY_ATTEMPT: needless_maybe,
    Check.WRITE_WHILE_HELD: write_to_a_held_lock,
    Check.WRITE_DURING_A_RELEASE: write_after_a_release,
    Check.ANSWER_AFTER_A_MOVE: answer_of_a_frozen_shard,
}
CHECKS = set(STORIES)


def swapped(sentence: Sentence, one: int, other: int, *, moves_times: bool = False) -> Sentence:
    """Exchanges two events of the journal, and the sentence's references to them. Usually the times stay in order."""
    journal, moved = list(sentence.journal), {one: other, other: one}
    for place, number in moved.items():
        journal[place - 1] = replace(sentence.event(number), at=sentence.event(number if moves_times else place).at)
    events = tuple(moved.get(number, number) for number in sentence.events)
    return dataclasses.replace(sentence, journal=journal, events=events)


def examine(check: Check, audit: Audit, *, is_doctored: bool) -> None:
    story = Story()
    text, events, pair = STORIES[check](story)
    sentence = Sentence(text, events, story.events)
    examine_sentence(swapped(sentence, *pair) if is_doctored else sentence, audit)
