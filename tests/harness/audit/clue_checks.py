"""Checks of the clues whose claim rests on the order of two events; see sentences.py."""

from __future__ import annotations

from labrpc.wire.journal import Applied, Booted, Delivered, Saved, Saving, Sent
from tests.harness.audit.checks import Check
from tests.harness.audit.journal_facts import (
    INSTALL,
    arrivals,
    as_leader,
    candidacies,
    carried,
    events,
    fields,
    messages,
)
from tests.harness.audit.sentences import phrase

TIME = r"(\d+\.\d{3}) s"
MS = 1_000_000

# ------------------------------------------------------------------ elections


@phrase(
    Check.ONLY_SNAPSHOTS,
    r"in the last (\d+) ms server (\S+) had received only snapshots from leader ([\w.]+)",
)
def _only_snapshots(sentence, span_ms, server, leader):
    since = sentence.journal[-1].at - int(span_ms) * MS
    came = [came for came in arrivals(sentence, server) if came.at > since and came.sent.source == leader]
    requests = {arrival.number: arrival.sent.method for arrival in came if not arrival.sent.reply_to}
    assert set(requests.values()) == {INSTALL}
    assert carried(sentence, Delivered) in requests


@phrase(
    Check.LATE_VOTE,
    rf"the vote of server (\S+) for term (\d+) reached server (\S+) at {TIME}, "
    r"after it had asked for votes in term (\d+)",
)
def _late_vote(sentence, voter, old_term, server, time, term):
    came, known = carried(sentence, Delivered, time), messages(sentence)
    reply = known[sentence.event(came).message]
    assert (reply.source, reply.target, fields(reply)["vote_granted"]) == (voter, server, True)
    assert fields(known[reply.reply_to])["term"] == int(old_term)
    assert candidacies(sentence, server)[int(term)][0] == carried(sentence, Sent, source=server) < came


# ------------------------------------------------------------------ saves and restarts


def _life_before_the_restart(sentence):
    """Returns the saves of the incarnation before the carried restart by event number, and its highest durable save."""
    restart = carried(sentence, Booted)
    host = sentence.event(restart).host
    boot = max(events(sentence, Booted, before=restart, host=host), default=0)
    assert all(boot < number for number in sentence.events)
    ends = events(sentence, Saved, boot, restart, host=host).values()
    return events(sentence, Saving, boot, restart, host=host), max((end.number for end in ends), default=-1)


@phrase(Check.LAST_SAVE, r"the last state that it had saved has (\d+) bytes, an earlier one (\d+)")
def _last_save(sentence, size, earlier):
    saves, _ = _life_before_the_restart(sentence)
    *sizes, last = (save.raft_state_size for save in saves.values())
    assert (carried(sentence, Saving), last) == (max(saves), int(size))
    assert int(earlier) in sizes


@phrase(
    Check.SAVE_UNDER_WAY,
    r"under way when it stopped(?: has (\d+) bytes of Raft state, .* may be the last that survives)?",
)
def _save_under_way(sentence, size):
    saves, durable = _life_before_the_restart(sentence)
    save = saves[carried(sentence, Saving)]
    assert save.number > durable
    assert size in (None, str(save.raft_state_size))


# ------------------------------------------------------------------ clerks and services


@phrase(
    Check.REFUSED_AND_APPLIED,
    rf"server (\S+) answered .* with WRONG_LEADER at {TIME}, though it applied index (\d+) while handling the "
    r"request, and acted as the leader of term (\d+) before and afterwards",
)
def _refused_and_applied(sentence, server, time, index, term):
    came, applied = carried(sentence, Delivered), carried(sentence, Applied, host=server)
    answered, led = carried(sentence, Sent, time, source=server), as_leader(sentence, server, int(term))
    assert min(led) < came < applied < answered < max(led)
    assert sentence.event(answered).reply_to == sentence.event(came).message
    assert int(index) in map(fields(sentence.event(applied)).get, ("command_index", "snapshot_index"))


@phrase(Check.UNANSWERED_REQUEST, rf"; the last one, .* at {TIME}, has no answer")
def _unanswered_request(sentence, time):
    number = carried(sentence, Sent, time)
    request = sentence.event(number)
    assert not events(sentence, Sent, number, source=request.source)
    assert all(came.sent.reply_to != request.message for came in arrivals(sentence, request.source, number))


PHRASES = (
    _only_snapshots,
    _late_vote,
    _last_save,
    _save_under_way,
    _refused_and_applied,
    _unanswered_request,
)
