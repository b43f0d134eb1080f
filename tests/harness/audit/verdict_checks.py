"""Checks of the verdicts whose claim rests on the order of two events; see sentences.py."""

from __future__ import annotations

from labrpc.wire.journal import Applied, Booted, Sent
from tests.harness.audit.checks import Check
from tests.harness.audit.journal_facts import VOTE
from tests.harness.audit.raw_journal import (
    arrival,
    calls,
    carried,
    carried_calls,
    events,
    field,
    is_rounded,
    reply_to,
    request_of,
)
from tests.harness.audit.sentences import phrase

# ------------------------------------------------------------------ Raft


@phrase(
    Check.ELECTION_AFTER_A_RESET,
    r"asked for votes in term (\d+) only ([\d.]+) ms after it (heard|voted for) server (\d+)"
    r"(?:, the leader of| in) term (\d+)",
)
def _election_after_a_reset(sentence, term, ms, how, other, others_term):
    request, election = sentence.events
    sent, asked = sentence.event(request), sentence.event(election)
    assert (asked.method, asked.reply_to, field(sentence, election, "term")) == (VOTE, 0, int(term))
    assert (sent.source.rpartition(".")[2], sent.target) == (other, asked.source)
    assert (sent.method == VOTE, field(sentence, request, "term")) == (how == "voted for", int(others_term))
    assert arrival(sentence, request) < reply_to(sentence, request) < election
    assert is_rounded((asked.at - sentence.event(arrival(sentence, request)).at) / 1e6, ms)


@phrase(Check.SNAPSHOT_GOES_BACK, r"a snapshot of index (\d+) after it had applied index (\d+)")
def _snapshot_goes_back(sentence, index, reached):
    earlier, later = carried(sentence, Applied)
    host = sentence.event(later).host
    assert sentence.event(earlier).host == host
    assert field(sentence, later, "snapshot_index") == int(index)
    assert int(reached) in (field(sentence, earlier, "command_index"), field(sentence, earlier, "snapshot_index"))
    assert events(sentence, Booted, host=host)[-1] < earlier


@phrase(Check.APPLIED_DURING_AN_APPEND, r"applied index (\d+) while it handled an AppendEntries of term (\d+)")
def _applied_during_an_append(sentence, index, term):
    [append], [apply] = carried(sentence, Sent), carried(sentence, Applied)
    assert sentence.event(append).target == sentence.event(apply).host
    assert (field(sentence, append, "term"), field(sentence, apply, "command_index")) == (int(term), int(index))
    assert arrival(sentence, append) < apply < reply_to(sentence, append)


# ------------------------------------------------------------------ clerks and locks


@phrase(Check.ONLY_ATTEMPT, r"returned MAYBE after its only attempt was refused")
def _only_attempt(sentence):
    request, reply, returned = sentence.events
    [call] = [call for call in carried_calls(sentence) if call.end == returned]
    puts = events(sentence, Sent, source=call.host, method="KV.put", target=sentence.event(request).target)
    assert [put for put in puts if call.begin < put < call.end] == [request]
    assert request == request_of(sentence, reply)
    assert arrival(sentence, reply) < returned
    assert field(sentence, reply, "err") in ("VERSION", "NO_KEY")


_WROTE = r"clerk (\d+) wrote .* into lock '(\w+)' "


def _holds(sentence, clerk, moment):
    """Whether the carried acquire of `clerk` has returned before event `moment`, and no release was called since."""
    [acquire] = carried_calls(sentence, "acquire", host=f"c{clerk}")
    releases = calls(sentence, "release", host=f"c{clerk}")
    return acquire.end < moment and not any(
        acquire.end < release.begin < moment for release in releases if release.args == acquire.args
    )


def _writes(sentence, clerk, key):
    """Returns the replies with OK to the puts of `clerk` to `key`."""
    replies = events(sentence, Sent, target=f"c{clerk}", method="KV.put")
    done = (reply for reply in replies if field(sentence, reply, "err") == "OK")
    return [reply for reply in done if field(sentence, request_of(sentence, reply), "key") == key]


@phrase(Check.WRITE_WHILE_HELD, _WROTE + r"while clerk (\d+) held it")
def _write_while_held(sentence, writer, key, holder):
    [write] = set(_writes(sentence, writer, key)) & {*sentence.events}
    assert _holds(sentence, holder, write)


@phrase(Check.WRITE_DURING_A_RELEASE, _WROTE + r"(before|after) clerk (\d+)'s release\(\) had written it")
def _write_during_a_release(sentence, writer, key, order, holder):
    [write] = set(_writes(sentence, writer, key)) & {*sentence.events}
    release = calls(sentence, "release", host=f"c{holder}")[-1]
    assert release.begin < write
    assert any(release.begin < own < write for own in _writes(sentence, holder, key)) == (order == "after")


# ------------------------------------------------------------------ shards


def _answer_at(sentence, group, at):
    """Returns the carried reply that `group` sent at the time `at`. It must precede the verdict's latest event."""
    replies = (number for number in carried(sentence, Sent)[:-1] if sentence.event(number).reply_to)
    *_, reply = (number for number in replies if is_rounded(sentence.event(number).at / 1e9, at))
    assert sentence.event(reply).source.partition(".")[0] == group
    return reply


@phrase(
    Check.ANSWER_AFTER_A_MOVE,
    r"group (\d+) answered .*, though it had answered the (\w+) of shard (\d+) .*? at ([\d.]+) s",
)
def _answer_after_a_move(sentence, group, kind, shard, at):
    earlier = _answer_at(sentence, group, at)
    assert sentence.event(earlier).method == f"KV.{kind}"
    assert field(sentence, earlier, "err") == "OK"
    assert field(sentence, request_of(sentence, earlier), "shard") == int(shard)
    request = request_of(sentence, max(sentence.events))
    assert earlier < request
    assert request in sentence.events


PHRASES = (
    _election_after_a_reset,
    _snapshot_goes_back,
    _applied_during_an_append,
    _only_attempt,
    _write_while_held,
    _write_during_a_release,
    _answer_after_a_move,
)
