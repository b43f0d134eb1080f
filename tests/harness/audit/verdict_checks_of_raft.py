"""Checks of the verdicts on a Raft; see sentences.py."""

from __future__ import annotations

from itertools import groupby

from labrpc.wire.journal import Applied, Booted, Faulted, Saved, Saving, Sent, Stopped
from tests.harness.audit.raw_journal import (
    NEVER,
    arrival,
    calls,
    carried,
    carried_calls,
    events,
    field,
    has_lasted,
    is_rounded,
    reply_to,
    seconds,
)
from tests.harness.audit.sentences import check

_VOTE = "Raft.request_vote"
_ELECTION = r"started an election in term (\d+), ([\d.]+) ms after "
_TIMERS = "tester/judge/election_timers.py:_check_candidacy"


def _wait_before(sentence, term):
    """Returns the earlier of the two events, and the first vote request of the election in `term`."""
    earlier, election = sentence.events
    requests = events(sentence, Sent, method=_VOTE, reply_to=0, source=sentence.event(election).source)
    assert election in requests
    assert field(sentence, election, "term") == int(term)
    assert earlier < election
    return earlier, election


@check(_TIMERS, _ELECTION + r"the one in term (\d+)")
def _(sentence, term, ms, before):
    earlier, election = _wait_before(sentence, term)
    assert earlier in events(sentence, Sent, method=_VOTE, reply_to=0, source=sentence.event(election).source)
    assert field(sentence, earlier, "term") == int(before)
    assert is_rounded(1000 * seconds(sentence, earlier, election), ms)


@check(_TIMERS, _ELECTION + "it restarted")
def _(sentence, term, ms):
    boot, election = _wait_before(sentence, term)
    assert boot in events(sentence, Booted, host=sentence.event(election).source)[1:]
    assert is_rounded(1000 * seconds(sentence, boot, election), ms)


@check(_TIMERS, _ELECTION + r"it (heard|voted for) server (\d+)(?:, the leader of| in) term (\d+)")
def _(sentence, term, ms, how, other, others_term):
    request, election = _wait_before(sentence, term)
    sent = sentence.event(request)
    assert (sent.source.rpartition(".")[2], sent.target) == (other, sentence.event(election).source)
    assert (sent.method == _VOTE, field(sentence, request, "term")) == (how == "voted for", int(others_term))
    assert arrival(sentence, request) < reply_to(sentence, request) < election
    assert is_rounded(1000 * seconds(sentence, arrival(sentence, request), election), ms)


@check("tester/judge/applied_commands.py:_on_snapshot", r"a snapshot of index (\d+) after it had applied index (\d+)")
def _(sentence, index, reached):
    earlier, later = carried(sentence, Applied)
    host = sentence.event(later).host
    assert sentence.event(earlier).host == host
    assert field(sentence, later, "snapshot_index") == int(index)
    assert int(reached) in (field(sentence, earlier, "command_index"), field(sentence, earlier, "snapshot_index"))
    assert events(sentence, Booted, host=host)[-1] < earlier


@check("tester/judge/commitment.py:_check_why_applied", r"applied index (\d+) while it handled an append of term (\d+)")
def _(sentence, index, term):
    [append], [apply] = carried(sentence, Sent), carried(sentence, Applied)
    assert sentence.event(append).target == sentence.event(apply).host
    assert (field(sentence, append, "term"), field(sentence, apply, "command_index")) == (int(term), int(index))
    assert arrival(sentence, append) < apply < reply_to(sentence, append)


@check("tester/judge/recoverable.py:on_apply", r"applied index (\d+) while only \d+ of \d+ disks had it; its own save")
def _(sentence, index):
    """The journal does not show what is on a disk, so this checks only that the save was under way."""
    [save], [apply] = carried(sentence, Saving), carried(sentence, Applied)
    host = sentence.event(apply).host
    assert field(sentence, apply, "command_index") == int(index)
    assert save in events(sentence, Saving, host=host)
    durable = events(sentence, Saved, host=host, number=sentence.event(save).number)
    assert save < apply < min((saved for saved in durable if saved > save), default=NEVER)


@check("tester/judge/recoverable.py:on_host", r"if server (\d+) crashed right after its save number (\d+)")
def _(sentence, server, number):
    [saved] = carried(sentence, Saved, number=int(number))
    assert sentence.event(saved).host.rpartition(".")[2] == server


@check("tester/judge/saved_first.py:_check_act", r"in term (\d+) after its crash, but had .* in term (\d+) before it")
def _(sentence, term, promised):
    boot, act = sentence.events
    host = sentence.event(act).source
    assert boot < act
    assert boot in events(sentence, Booted, host=host)[1:]
    sent = events(sentence, Sent, source=host)
    assert any(number < boot and field(sentence, number, "term") == int(promised) for number in sent)
    assert int(term) < int(promised)


def _is_calm(sentence, shown):
    disturbed = events(sentence, Faulted) + events(sentence, Stopped)
    return has_lasted(sentence, max(disturbed, default=1), shown)


@check("tester/judge/convergence.py:lack", r"has no leader after ([\d.]+) s without any fault")
def _(sentence, shown):
    assert _is_calm(sentence, shown)


@check("labrpc/simulation/coordinator.py:blame_handler", r"after ([\d.]+) s without any fault: ")
def _(sentence, shown):
    [request] = carried(sentence, Sent, reply_to=0)
    assert _is_calm(sentence, shown)
    assert has_lasted(sentence, request, shown)


@check("labrpc/simulation/shutdown.py:assert_all_returned", r"server (\S+) still runs .* (\d+) s after kill\(\)")
def _(sentence, server, shown):
    [stopped] = carried(sentence, Stopped, host=server, how="shutdown")
    assert has_lasted(sentence, stopped, shown)


@check("tester/judge/convergence.py:lack", r"after ([\d.]+) s without a fault or a new command")
def _(sentence, shown):
    assert _is_calm(sentence, shown)
    # A job that was under way may start its commands in the calm's first microseconds.
    assert all(
        round(seconds(sentence, call.begin)) >= float(shown) for call in calls(sentence, "start", "submit", "put")
    )
    assert not has_lasted(sentence, carried(sentence, Sent)[-1], shown)


@check("tester/clusters/raft_cluster.py:_term_rise", r"while the term went from (\d+) to (\d+)")
def _(sentence, first, reached):
    [start] = carried_calls(sentence, "start")
    assert start.result[1] == int(first)
    assert any(call.result[0] == int(reached) for call in calls(sentence, "get_state") if call.begin > start.end)


@check("tester/clusters/raft_cluster.py:wait_until_deposed", r"server (\d+) still leads term (\d+) after ([\d.]+) s")
def _(sentence, server, term, shown):
    [fault], [state] = carried(sentence, Faulted), carried_calls(sentence, "get_state", host=server)
    assert tuple(state.result) == (int(term), True)
    assert has_lasted(sentence, fault, shown, state.end)


@check(
    "tests/labs/test_2b_log.py:test_rejoin", r"server (\d+) still leads term (\d+), ([\d.]+) s after it was connected"
)
def _(sentence, server, term, shown):
    [connect] = carried(sentence, Faulted, kind="connect", detail=server)
    [start] = carried_calls(sentence, "start", host=server)
    assert tuple(start.result[1:]) == (int(term), True)
    assert has_lasted(sentence, connect, shown, start.end)


@check("tests/labs/test_2a_election.py:miss_an_election", r"server (\d+) is still in term (\d+), ([\d.]+) s after")
def _(sentence, server, term, shown):
    [fault], [state] = carried(sentence, Faulted, kind="partition"), carried_calls(sentence, "get_state", host=server)
    assert state.result[0] == int(term)
    assert has_lasted(sentence, fault, shown, state.end)


@check("tests/labs/test_2a_election.py:test_initial_election", r"the term is (-?\d+) after an election")
def _(sentence, term):
    [state] = carried_calls(sentence, "get_state")
    assert state.result[0] == int(term)
    assert any(call.result[1] for call in calls(sentence, "get_state") if call.end < state.begin)


@check("tests/labs/test_2a_election.py:test_long_outage", r"leads within ([\d.]+) s, while servers 0 and 1 hang")
def _(sentence, shown):
    pauses = events(sentence, Faulted, kind="pause")
    assert [sentence.event(pause).detail for pause in pauses] == ["0", "1"]
    assert pauses[-1] in sentence.events
    assert has_lasted(sentence, pauses[-1], shown)
    assert not events(sentence, Faulted, kind="resume")


@check(
    "tests/labs/test_2a_election.py:demand_timeouts_apart",
    r"servers (\d+) and (\d+) stand for election every ([\d.]+) s and every ([\d.]+) s",
)
def _(sentence, one, other, *timeouts):
    for server, timeout in zip((one, other), timeouts, strict=True):
        asked = [sent for sent in sentence.journal if type(sent) is Sent and sent.source == server]
        first = [next(same).at for _, same in groupby(asked, key=lambda sent: sent.payload)]
        assert abs((first[-1] - first[-2]) / 1e9 - float(timeout)) < 0.01


@check("tests/labs/test_2b_log.py:test_fail_no_agree", r"after one doomed command the next got index (-?\d+)")
def _(sentence, index):
    *_, doomed, following = (call for call in calls(sentence, "start") if call.result[2])
    assert [following] == carried_calls(sentence, "start")
    assert (*doomed.args, following.result[0]) == (20, int(index))


@check("tests/labs/test_2b_log.py:test_lost_appends", r"in (\d+) tries, no leader .* for (\d+) s after a few lost")
def _(sentence, tries, shown):
    [start] = carried_calls(sentence, "start")
    cuts = events(sentence, Faulted, kind="cut")
    assert len(cuts) == 2 * int(tries)
    assert cuts[-1] < start.begin
    assert has_lasted(sentence, start.end, shown)
    states = [tuple(call.result) for call in calls(sentence, "get_state", host=start.host) if call.begin > start.end]
    assert not start.result[2] or (start.result[1], True) not in states


@check("tests/labs/test_2c_persistence.py:test_persist_alone", r"got index (-?\d+) after a restart")
def _(sentence, index):
    [boot], [start] = carried(sentence, Booted), carried_calls(sentence, "start")
    assert sentence.event(boot).incarnation > 1
    assert boot < start.begin
    assert start.result[0] == int(index)
