"""Checks of the verdicts on MapReduce, the store, the shards and transactions; see sentences.py."""

from __future__ import annotations

from itertools import pairwise

from labrpc.base.host_names import host_named
from labrpc.wire.journal import Annotated, Booted, Faulted, Returned, Saving, Sent, Stopped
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
    request_of,
    seconds,
)
from tests.harness.audit.sentences import check

# ------------------------------------------------------------------ MapReduce


@check("tester/clusters/mapreduce_cluster.py:wait_for_job", r"done\(\) is still False after ([\d.]+) s")
def _(sentence, shown):
    first, last = carried_calls(sentence, "done")
    assert last == calls(sentence, "done")[-1]
    assert last.result is False
    assert has_lasted(sentence, first.begin, shown, last.end)


@check("tester/clusters/mapreduce_cluster.py:finish", r"worker (\d+) is still in run\(\), ([\d.]+) s after the job was")
def _(sentence, worker, shown):
    [run], [done] = carried_calls(sentence, "run", host=f"w{worker}"), carried_calls(sentence, "done")
    assert run.end == NEVER
    assert done.result is True
    assert has_lasted(sentence, done.end, shown)


@check("tests/labs/test_1a_mapreduce.py:demand_parallel", r"while one worker was in (\w+) for ([\d.]+) s, neither")
def _(sentence, function, shown):
    first, *later = events(sentence, Annotated, tag=f"{function}()")
    assert first in sentence.events
    others = [call for call in later if sentence.event(call).host != sentence.event(first).host]
    assert all(has_lasted(sentence, first, shown, call) for call in (*others, NEVER))


# ------------------------------------------------------------------ clerks and locks


@check("tester/judge/clerk_rules.py:_put_violations", r"returned MAYBE after its only attempt was refused")
def _(sentence):
    request, reply, returned = sentence.events
    [call] = [call for call in carried_calls(sentence) if call.end == returned]
    puts = events(sentence, Sent, source=call.host, method="KV.put", target=sentence.event(request).target)
    assert [put for put in puts if call.begin < put < call.end] == [request]
    assert request == request_of(sentence, reply)
    assert arrival(sentence, reply) < returned
    assert field(sentence, reply, "err") in ("VERSION", "NO_KEY")


_RETRY = "tester/judge/operation_story.py:why_sent_again"


@check(_RETRY, r"its clerk sent it again after ([\d.]+) s without an answer from server ([\d.]*\d)")
def _(sentence, shown, server):
    request, retry = carried(sentence, Sent, reply_to=0)
    assert sentence.event(request).target == server
    assert is_rounded(seconds(sentence, request, retry), shown)
    reply = reply_to(sentence, request)
    assert reply == NEVER or arrival(sentence, reply) > retry


@check(_RETRY, r"its clerk sent it again after server ([\d.]*\d) had answered (\w+)")
def _(sentence, server, err):
    request, reply, retry = carried(sentence, Sent)
    assert (sentence.event(reply).source, field(sentence, reply, "err")) == (server, err)
    assert request == request_of(sentence, reply)
    assert arrival(sentence, reply) < retry


@check("tester/clusters/clerks.py:_refutation", r"only if a retried put took effect after it had returned NO_KEY")
def _(sentence):
    puts = carried_calls(sentence, "put")
    assert puts
    for put in puts:
        assert put.result == "NO_KEY"
        assert sum(put.begin < sent < put.end for sent in events(sentence, Sent, source=put.host)) > 1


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


def _got_the_lock(sentence, taker, holder):
    [acquire] = carried_calls(sentence, "acquire", host=f"c{taker}")
    assert acquire.end < NEVER
    assert _holds(sentence, holder, acquire.end)


check("tests/labs/test_3a_kvserver.py:taken_too_early", r"clerk (\d+) got the lock while clerk (\d+) held it;")(
    _got_the_lock
)
check("tester/clusters/storm/lab_storms.py:kv_storm", r"clerk (\d+) got the lock while clerk (\d+) held it$")(
    _got_the_lock
)

_LOCK = "tester/judge/lock_story.py:lock_story"
_WROTE = r"clerk (\d+) wrote .* into lock '(\w+)' "


@check(_LOCK, _WROTE + r"while clerk (\d+) held it")
def _(sentence, writer, key, holder):
    [write] = set(_writes(sentence, writer, key)) & {*sentence.events}
    assert _holds(sentence, holder, write)


@check(_LOCK, _WROTE + r"before clerk (\d+)'s acquire returned")
def _(sentence, writer, key, holder):
    [write] = set(_writes(sentence, writer, key)) & {*sentence.events}
    [acquire] = carried_calls(sentence, "acquire", host=f"c{holder}")
    assert acquire.begin < _writes(sentence, holder, key)[-1] < write < acquire.end


@check(_LOCK, _WROTE + r"(before|after) clerk (\d+)'s release had written it")
def _(sentence, writer, key, order, holder):
    [write] = set(_writes(sentence, writer, key)) & {*sentence.events}
    release = calls(sentence, "release", host=f"c{holder}")[-1]
    assert release.begin < write
    assert any(release.begin < own < write for own in _writes(sentence, holder, key)) == (order == "after")


@check(_LOCK, r"clerk (\d+)'s acquire returned though none of its puts took effect")
def _(sentence, holder):
    [acquire] = carried_calls(sentence, "acquire", host=f"c{holder}")
    assert not any(acquire.begin < write < acquire.end for write in _writes(sentence, holder, *acquire.args))


@check("tests/labs/test_3a_kvserver.py:test_lock_one_client", r"clerk (\d+) got lock '\w+' while the first one held it")
def _(sentence, clerk):
    [second] = carried_calls(sentence, "acquire_with_another", host=f"c{clerk}")
    assert second.end < NEVER
    assert _holds(sentence, clerk, second.end)


@check("tests/labs/test_3a_kvserver.py:test_lock_many_clients", r"took the lock only ([\d.]+) s after it was free")
def _(sentence, shown):
    [release], [acquire] = carried_calls(sentence, "release"), carried_calls(sentence, "acquire")
    assert release.args == acquire.args
    assert is_rounded(seconds(sentence, release.end, acquire.end), shown)


@check("tests/labs/test_3a_kvserver.py:wait_patiently", r"sent (\d+) requests in 2 s while it waited for a lock")
def _(sentence, count):
    [acquire] = carried_calls(sentence, "acquire")
    assert sum(acquire.begin < sent < acquire.end for sent in events(sentence, Sent, source=acquire.host)) == int(count)


@check("tests/labs/test_4a_kvraft.py:demand_prompt_answer", r"served only ([\d.]+) s after the network had healed")
def _(sentence, shown):
    [heal], [call] = carried(sentence, Faulted, kind="heal"), carried_calls(sentence)
    assert call.begin < heal
    assert is_rounded(seconds(sentence, heal, call.end), shown)


# ------------------------------------------------------------------ counts and latest values


def _puts_before(sentence, *results):
    """Returns the puts with these results that ended before the one call that the sentence carries, on its key."""
    [call] = carried_calls(sentence)
    puts = (put for put in calls(sentence, "put") if put.end < call.begin and put.args[0] == call.args[0])
    return [put for put in puts if put.result in results]


@check("tests/labs/test_3a_kvserver.py:test_put_concurrent", r"has version (\d+) after (\d+) puts that ended in OK$")
def _(sentence, version, ok):
    assert carried_calls(sentence, "get")[0].result[1] == int(version)
    assert len(_puts_before(sentence, "OK")) == int(ok)


@check("tester/clusters/kv_traffic.py:_demand_versions", r"version (\d+) after (\d+) puts that ended in OK and (\d+)")
def _(sentence, version, ok, maybe):
    assert carried_calls(sentence, "get")[0].result[1] == int(version)
    assert (len(_puts_before(sentence, "OK")), len(_puts_before(sentence, "MAYBE"))) == (int(ok), int(maybe))


def _was_put_last(sentence, value, version):
    *_, last = (put for put in _puts_before(sentence, "OK", "MAYBE") if put.args[2] >= int(version) - 1)
    assert tuple(last.args[1:]) == (value, int(version) - 1)


check("tester/clusters/shard_traffic.py:check", r"but '([^']*)' \(version (\d+)\) was put last into this key")(
    _was_put_last
)
check("tests/labs/test_3a_kvserver.py:test_unreliable_put", r"the last put made '(.*)' \(version (\d+)\)")(
    _was_put_last
)


@check("tester/clusters/kv_traffic.py:demand_speed", r"it has put (\d+) times, (\d+) last")
def _(sentence, times, value):
    _was_put_last(sentence, value, times)


def _was_never_put(sentence):
    assert not _puts_before(sentence, "OK")


for _test in ("test_one_group", "test_shards_move_to_and_fro"):
    check(f"tests/labs/test_5a_shards.py:{_test}", "but the key was never put")(_was_never_put)


@check("tester/clusters/service_cluster.py:assert_count", r"the counter is (\S+) after (\d+) increments")
def _(sentence, value, done):
    [submit] = carried_calls(sentence, "submit")
    assert str(submit.result[1]) == value
    begun = (call for call in calls(sentence, "submit") if call.begin < submit.end and call.args[0] == "inc")
    assert sum(call.end < NEVER and call.result[0] == "OK" for call in begun) >= int(done)


@check("tester/clusters/service_cluster.py:last_compaction", r"was last shortened at ([\d.]+) s, to (\d+) bytes")
def _(sentence, at, size):
    shortened = sentence.event(sentence.events[0])
    assert is_rounded(shortened.at / 1e9, at)
    assert shortened.raft_state_size == int(size)
    states = sorted(events(sentence, Saving, host=shortened.host) + events(sentence, Booted, host=shortened.host))
    steps = [(sentence.event(before).raft_state_size, later) for before, later in pairwise(states)]
    much_shorter = [later for before, later in steps if sentence.event(later).raft_state_size < 0.9 * before]
    assert much_shorter[-1] == sentence.events[0]


@check("tests/labs/test_3b_rsm.py:test_rsm_leader_partition", r"returned ([\d.]+) s after a message reached its server")
def _(sentence, shown):
    [message], [submit] = carried(sentence, Sent), carried_calls(sentence, "submit")
    assert sentence.event(message).target == submit.host
    assert is_rounded(seconds(sentence, arrival(sentence, message), submit.end), shown)


@check("tests/labs/test_3b_rsm.py:test_rsm_led_again", r"still wait, (\d+) s after it was deposed")
def _(sentence, shown):
    [submit], [state] = carried_calls(sentence, "submit"), carried_calls(sentence, "get_state")
    *_, led = (call for call in calls(sentence, "get_state", host=submit.host) if call.end < submit.begin)
    assert submit.end == NEVER
    assert state.host == submit.host
    assert state.result != led.result
    assert has_lasted(sentence, state.end, shown)


@check("tests/labs/test_4b_snapshots.py:test_snapshot_memory", r"after (\d+) requests, server (\d+) still keeps")
def _(sentence, requests, server):
    [measured] = carried_calls(sentence, "kept_bytes", host=server)
    assert sum(call.end < measured.begin for call in calls(sentence, "get", "put")) == int(requests)


# ------------------------------------------------------------------ shards

_ANSWERED = "tester/judge/shard_rules.py:_operation_answered"


def _answer_at(sentence, group, at):
    """Returns the carried reply that `group` sent at the time `at`. It must precede the verdict's latest event."""
    replies = (number for number in carried(sentence, Sent)[:-1] if sentence.event(number).reply_to)
    *_, reply = (number for number in replies if is_rounded(sentence.event(number).at / 1e9, at))
    assert sentence.event(reply).source.partition(".")[0] == group
    return reply


@check(_ANSWERED, r"group (\d+) answered .*, though it had answered the (\w+) of shard (\d+) .*? at ([\d.]+) s")
def _(sentence, group, kind, shard, at):
    earlier = _answer_at(sentence, group, at)
    assert sentence.event(earlier).method == f"KV.{kind}"
    assert field(sentence, earlier, "err") == "OK"
    assert field(sentence, request_of(sentence, earlier), "shard") == int(shard)
    request = request_of(sentence, sentence.events[-1])
    assert earlier < request
    assert request in sentence.events


@check(
    _ANSWERED, r"with version \d+ at ([\d.]+) s .*; in between, group (\d+) last answered the (\w+) .* at ([\d.]+) s"
)
def _(sentence, since, group, kind, at):
    step = _answer_at(sentence, group, at)
    assert float(since) <= float(at)
    assert sentence.event(step).method == f"KV.{kind}"
    shard = field(sentence, request_of(sentence, step), "shard")
    for later in (number for number in events(sentence, Sent) if step < number < sentence.events[-1]):
        sent = sentence.event(later)
        if sent.reply_to and sent.source.startswith(f"{group}.") and sent.method.startswith("KV."):
            assert (
                field(sentence, later, "err") != "OK" or field(sentence, request_of(sentence, later), "shard") != shard
            )


def _after_call(name, *results):
    """Makes the check that a carried call of `name` had one of `results` before the configuration was read."""

    def verify(sentence):
        [call] = carried_calls(sentence, name)
        assert call.result in results
        assert call.end < calls(sentence, "current")[-1].begin

    return verify


for _writer in (
    "tester/clusters/shard_cluster.py:change_to",
    "tests/labs/test_5b_recovery.py:test_changes_wait_for_a_group",
):
    check(_writer, "^after change_to has returned True")(_after_call("change_to", True))
check("tester/clusters/shard_cluster.py:take_over", "^after a new controller has recovered")(
    _after_call("recover", None)
)
check("tests/labs/test_5a_shards.py:test_store_configuration", "^after change_to has refused")(
    _after_call("change_to", False)
)
check("tests/labs/test_5c_controllers.py:overtake", "^after an old controller's change_to has returned")(
    _after_call("change_to", True, False)
)


@check("tests/labs/test_5c_controllers.py:rivals", "^after three controllers have each tried a change")
def _(sentence):
    changes, current = calls(sentence, "change_to")[-3:], calls(sentence, "current")[-1]
    assert len({change.host for change in changes if change.end < current.begin}) == 3


@check("tester/clusters/storm/shard_storm.py:shard_storm", "^after the storm")
def _(sentence):
    assert max(events(sentence, Faulted), default=0) < calls(sentence, "current")[-1].begin


@check(
    "tests/labs/test_5a_shards.py:test_store_configuration", r"returned True for configuration 3, while 1 was current"
)
def _(sentence):
    [current], [change] = carried_calls(sentence, "current"), carried_calls(sentence, "change_to")
    assert current.end < change.begin
    assert [change] == calls(sentence, "change_to")
    assert change.result is True


def _is_down(sentence, group, call):
    """Whether no server of `group` was up at any time during `call`."""
    changes = sorted(events(sentence, Booted) + events(sentence, Stopped))
    own = [number for number in changes if number < call.end and sentence.event(number).host.startswith(f"{group}.")]
    last = {sentence.event(number).host: number for number in own}
    return all(number < call.begin and type(sentence.event(number)) is Stopped for number in last.values())


@check("tests/labs/test_5a_shards.py:test_group_joins", r"was answered while its group (\d+) was down")
def _(sentence, group):
    [get] = carried_calls(sentence, "get")
    assert get.end < NEVER
    assert _is_down(sentence, group, get)


@check("tests/labs/test_5b_recovery.py:test_changes_wait_for_a_group", r"returned (\w+) while group (\d+) was down")
def _(sentence, result, group):
    [change] = carried_calls(sentence, "change_to")
    assert str(change.result) == result
    assert _is_down(sentence, group, change)


@check("tests/labs/test_5a_shards.py:test_moved_shards_are_freed", r"after half of its keys have moved it has")
def _(sentence):
    [change], [save] = carried_calls(sentence, "change_to"), carried(sentence, Saving)
    assert change.result is True
    assert change.end < save


@check("tests/labs/test_5a_shards.py:test_shards_answer_while_others_move", r"within (\d+) s, while other shards were")
def _(sentence, shown):
    [change], [operation] = carried_calls(sentence, "change_to"), carried_calls(sentence, "get", "put")
    assert change.end == operation.end == NEVER
    assert has_lasted(sentence, change.begin, shown)


@check("tests/labs/test_5a_shards.py:test_waiting_clerk_is_patient", r"group (\d+), which has never got shard (\d+)")
def _(sentence, group, shard):
    for install in events(sentence, Sent, method="KV.install", reply_to=0):
        assert not sentence.event(install).target.startswith(f"{group}.") or field(sentence, install, "shard") != int(
            shard
        )


# ------------------------------------------------------------------ transactions


@check("tester/clusters/txn_traffic.py:goes_on", r"clerk (\d+) tried a (\w+) for [\d.]+ s, the last time with (\w+)")
def _(sentence, clerk, kind, ending):
    [call] = carried_calls(sentence, kind)
    assert call.end == events(sentence, Returned, host=f"c{clerk}")[-1]
    assert (call.result[2] if kind == "get" else call.result) == ending


@check("tests/labs/test_6a_commit.py:test_other_keys_do_not_wait", r"while a commit on other keys was cut off")
def _(sentence):
    [cut], [commit] = carried(sentence, Faulted, kind="disconnect"), carried_calls(sentence, "commit")
    other = calls(sentence, "commit", host=sentence.event(cut).detail)[-1]
    assert other.begin < cut < commit.begin
    assert commit.end < other.end
    assert not other.args[1].keys() & commit.args[1].keys()


@check("tests/labs/test_6a_commit.py:test_contention_ends", r"after (\d+) increments of each key")
def _(sentence, count):
    [get] = carried_calls(sentence, "get")
    assert sum(call.end < get.begin for call in calls(sentence, "increment")) == int(count)


# ------------------------------------------------------------------ rounds


@check("tester/clusters/cluster.py:stage_at", r"in or after the round that (.* (\w+ \d+) at .*)")
def _(sentence, action, victim):
    evidence, host = sentence.failure.evidence, host_named(victim)
    failed = evidence.verdict.blamed_event or len(sentence.journal)
    begin = min(first for first, other in evidence.run.clusters[-1]._rounds if other == action)
    assert events(sentence, Booted, host=host)[0] < begin <= failed
    assert any(call.begin >= begin for call in calls(sentence, host=host))
