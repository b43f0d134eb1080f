"""Checks of the clues; see sentences.py."""

from __future__ import annotations

import re
from collections import Counter
from statistics import median

from labrpc.base.verdict import RULES
from labrpc.wire.journal import Applied, Booted, Controlled, Delivered, Returned, Saved, Saving, Sent
from tests.harness.audit.journal_facts import (
    APPEND,
    INSTALL,
    VOTE,
    arrivals,
    as_leader,
    candidacies,
    carried,
    clock,
    err,
    events,
    fields,
    last_index,
    messages,
)
from tests.harness.audit.sentences import check

CLUES = "tester/report/clues/"
TIME = r"(\d+\.\d{3}) s"
MS = 1_000_000

# ------------------------------------------------------------------ every clue


@check(f"{CLUES}find_clues.py:find_clues", r"^")  # an empty match, so that it vouches for no word of order
def _(sentence):
    if sentence.kind != "clue":
        return
    assert sentence.events, "it carries no event"
    times = {clock(sentence.event(number)) for number in sentence.events}
    assert times >= set(re.findall(rf"\b{TIME}\b", sentence.text)), "it prints the time of no event that it carries"
    verdict = sentence.failure.report.verdict
    # Only the events of a breach of safety date the failure. A thread's death ends the run, as a timeout does.
    if verdict.events and RULES[verdict.rule].kind == "safety" and verdict.rule != "threads-survive":
        assert max(sentence.events) <= max(verdict.events), "it carries an event after the verdict"


# ------------------------------------------------------------------ elections


@check(
    f"{CLUES}electing.py:heard_only_snapshots",
    r"in the last (\d+) ms server (\S+) had heard of leader (\S+) through snapshots alone",
)
def _(sentence, span_ms, server, leader):
    since = sentence.journal[-1].at - int(span_ms) * MS
    came = [came for came in arrivals(sentence, server) if came.at > since and came.sent.source == leader]
    requests = {arrival.number: arrival.sent.method for arrival in came if not arrival.sent.reply_to}
    assert set(requests.values()) == {INSTALL}
    assert carried(sentence, Delivered) in requests


@check(
    f"{CLUES}electing.py:not_asked",
    rf"server (\S+) started (\d+) elections (?:without asking server (\S+) for its vote|"
    rf"in which it asked at most (\d+) of the \d+ others), the last in term (\d+) at {TIME}",
)
def _(sentence, server, count, peer, most, term, time):
    elections = candidacies(sentence, server)
    asked = {term: {sentence.event(number).target for number in numbers} for term, numbers in elections.items()}
    short = [term for term, peers in asked.items() if (peer not in peers if peer else len(peers) <= int(most))]
    assert carried(sentence, Sent, time, source=server) == elections[int(term)][0]
    assert int(term) in short
    assert short.index(int(term)) + 1 >= int(count)


@check(
    f"{CLUES}electing.py:silent_after_a_restart",
    rf"server (\S+) restarted at {TIME} and started an election at {TIME}; "
    rf"leader (\S+) had written to it last at {TIME}",
)
def _(sentence, server, restarted, started, leader, written):
    boot = carried(sentence, Booted, restarted, host=server)
    election = carried(sentence, Sent, started, source=server, method=VOTE)
    last = carried(sentence, Sent, written, source=leader, target=server)
    assert last < boot < election
    assert not [n for n, sent in as_leader(sentence, leader).items() if sent.target == server and last < n < election]


@check(
    f"{CLUES}electing.py:simultaneous_elections",
    r"within (\d+) ms of each other, the last time servers ([\d, and]+) in term (\d+)",
)
def _(sentence, span_ms, servers, term):
    began = {}
    for server in {event.host for event in events(sentence, Booted).values()}:
        for its_term, numbers in candidacies(sentence, server).items():
            began.setdefault(its_term, {})[server] = sentence.event(numbers[0]).at
    near = {
        its_term: {server for server, at in times.items() if at - min(times.values()) < int(span_ms) * MS}
        for its_term, times in began.items()
    }
    assert max(its_term for its_term, together in near.items() if len(together) > 1) == int(term)
    assert near[int(term)] == set(re.findall(r"\d+", servers))
    assert fields(sentence.event(carried(sentence, Sent, method=VOTE)))["term"] == int(term)


@check(
    f"{CLUES}voting.py:led_without_an_election",
    rf"server (\S+) sent a message as the leader of term (\d+) at {TIME} and never asked for a vote in it"
    rf"(?: since its restart at {TIME})?",
)
def _(sentence, server, term, time, restarted):
    led = carried(sentence, Sent, time, source=server)
    since = carried(sentence, Booted, restarted, host=server) if restarted else 0
    assert since < led
    assert led in as_leader(sentence, server, int(term))
    assert not [number for number in candidacies(sentence, server).get(int(term), ()) if number > since]


@check(
    f"{CLUES}voting.py:answers_to_the_candidate",
    rf"the vote of server (\S+) for term (\d+) reached server (\S+) at {TIME}, "
    r"after it had asked for votes in term (\d+)",
)
def _(sentence, voter, old_term, server, time, term):
    came, known = carried(sentence, Delivered, time), messages(sentence)
    reply = known[sentence.event(came).message]
    assert (reply.source, reply.target, fields(reply)["vote_granted"]) == (voter, server, True)
    assert fields(known[reply.reply_to])["term"] == int(old_term)
    assert candidacies(sentence, server)[int(term)][0] == carried(sentence, Sent, source=server) < came


@check(
    f"{CLUES}voting.py:election_after_a_refusal",
    r"server (\S+) started an election ([\d.]+) ms after the refusal of server (\S+) had reached it",
)
def _(sentence, server, delay_ms, voter):
    came, asked = carried(sentence, Delivered), carried(sentence, Sent, source=server)
    reply = messages(sentence)[sentence.event(came).message]
    assert (reply.source, reply.target, fields(reply)["vote_granted"]) == (voter, server, False)
    assert came < asked
    assert asked in [numbers[0] for numbers in candidacies(sentence, server).values()]
    assert f"{(sentence.event(asked).at - sentence.event(came).at) / MS:.1f}" == delay_ms


# ------------------------------------------------------------------ logs and snapshots


@check(
    f"{CLUES}refusing.py:accepted_and_refused",
    rf"server (\S+) accepted a heartbeat after index \d+ at {TIME}, and refused what follows index \d+ at {TIME}",
)
def _(sentence, server, _accepted_at, _refused_at):
    accepted, refused = (sentence.event(number) for number in sorted(sentence.events))
    assert [(reply.source, fields(reply)["success"]) for reply in (accepted, refused)] == [
        (server, True),
        (server, False),
    ]


@check(
    f"{CLUES}refusing.py:skipped_entries",
    rf"leader (\S+) of term (\d+) sent server (\S+) what follows index \d+ at {TIME}, though it had sent it nothing "
    r"after index (\d+) in that term(?:, and the last acknowledgement from \S+ was for the snapshot of index (\d+))?",
)
def _(sentence, leader, term, peer, time, highest, snapshot):
    jump = carried(sentence, Sent, time, source=leader, target=peer)
    sent = as_leader(sentence, leader, int(term)).items()
    earlier = {event.message: event for number, event in sent if event.target == peer and number < jump}
    assert max(map(last_index, earlier.values())) == int(highest)
    if snapshot:
        replies = [came for came in arrivals(sentence, leader, before=jump) if came.sent.reply_to in earlier]
        last = [came for came in replies if fields(came.sent).get("success", True)][-1]
        request = earlier[last.sent.reply_to]
        assert (last.number, request.method, last_index(request)) == (
            carried(sentence, Delivered),
            INSTALL,
            int(snapshot),
        )


@check(
    f"{CLUES}leading.py:other_snapshot_than_saved",
    rf"leader (\S+) sent the snapshot of index \d+, with \d+ bytes, at {TIME}; "
    r"the last one that it had saved has (\d+)",
)
def _(sentence, leader, time, size):
    sent = carried(sentence, Sent, time, source=leader, method=INSTALL)
    saves = events(sentence, Saving, before=sent, host=leader)
    last = max(number for number, save in saves.items() if save.snapshot_size >= 0)
    assert (last, saves[last].snapshot_size) == (carried(sentence, Saving), int(size))


@check(
    f"{CLUES}dying.py:_unusual_message",
    rf"the last Raft message to reach server (\S+), at {TIME}, is "
    r"(?:[^;]*; it had (\w+) a message of term (\d+) by then)?",
)
def _(sentence, server, time, how, term):
    last = [came for came in arrivals(sentence, server) if came.sent.method.startswith("Raft.")][-1]
    assert last.number == carried(sentence, Delivered, time)
    if how:
        [earlier] = set(sentence.events) - {last.number}
        message = messages(sentence)[sentence.event(earlier).message]
        assert earlier < last.number
        assert (message.source if how == "sent" else message.target, fields(message)["term"]) == (server, int(term))


# ------------------------------------------------------------------ saves and restarts


@check(
    f"{CLUES}disk.py:saved_before_the_answer",
    rf"(?:server (\S+) (began no) save|the last save that server (\S+) began) between (the request|its start|"
    rf"its last message before the election) at {TIME} and its (?:answer|first heartbeat) at {TIME}",
)
def _(sentence, server, did, unsaved, start, began, ended):
    server, (first, *_, last) = server or unsaved, sorted(sentence.events)
    assert (clock(sentence.event(first)), clock(sentence.event(last))) == (began, ended)
    answer = sentence.event(last)
    if start == "the request":
        assert (answer.source, answer.reply_to) == (server, sentence.event(first).message)
    else:
        term = fields(answer)["term"]
        assert last == min(as_leader(sentence, server, term))
        election = candidacies(sentence, server)[term][0]
        assert first < election
        assert not events(sentence, Sent, first, election, source=server)
    saves = events(sentence, Saving, first, last, host=server)
    assert bool(saves) == (did != "began no")
    if saves:
        assert carried(sentence, Saving) == max(saves)
        ends = events(sentence, Saved, max(saves), last, host=server).values()
        assert not any(end.number >= saves[max(saves)].number for end in ends)


def _life_before_the_restart(sentence):
    """Returns the saves of the incarnation before the carried restart by event number, and its highest durable save."""
    restart = carried(sentence, Booted)
    host = sentence.event(restart).host
    boot = max(events(sentence, Booted, before=restart, host=host), default=0)
    assert all(boot < number for number in sentence.events)
    ends = events(sentence, Saved, boot, restart, host=host).values()
    return events(sentence, Saving, boot, restart, host=host), max((end.number for end in ends), default=-1)


@check(f"{CLUES}restarting.py:_last_saves", r"the last state that it had saved has (\d+) bytes, an earlier one (\d+)")
def _(sentence, size, earlier):
    saves, _ = _life_before_the_restart(sentence)
    *sizes, last = (save.raft_state_size for save in saves.values())
    assert (carried(sentence, Saving), last) == (max(saves), int(size))
    assert int(earlier) in sizes


@check(f"{CLUES}restarting.py:_last_saves", rf"(it saved nothing|its last save) after the start of index \d+ at {TIME}")
def _(sentence, what, time):
    saves, _ = _life_before_the_restart(sentence)
    start = carried(sentence, Controlled, time, name="start")
    assert start < carried(sentence, Booted)
    if what == "it saved nothing":
        assert max(saves, default=0) < start
    else:
        assert start < carried(sentence, Saving) == max(saves)
        assert saves[max(saves)].raft_state_size <= saves[max(n for n in saves if n < start)].raft_state_size


@check(
    f"{CLUES}restarting.py:_under_way",
    r"under way when it stopped(?: has (\d+) bytes of Raft state, .* may be the last that survives)?",
)
def _(sentence, size):
    saves, durable = _life_before_the_restart(sentence)
    save = saves[carried(sentence, Saving)]
    assert save.number > durable
    assert size in (None, str(save.raft_state_size))


@check(
    f"{CLUES}restarting.py:applied_too_early",
    rf"server (\S+) applied index (\d+) at {TIME}, after its restart at {TIME} and before any AppendEntries had told",
)
def _(sentence, server, index, time, restarted):
    applied = carried(sentence, Applied, time, host=server)
    assert carried(sentence, Booted, restarted, host=server) < applied
    came = (arrival.sent for arrival in arrivals(sentence, server, before=applied))
    assert all(
        fields(sent)["leader_commit"] < int(index) for sent in came if sent.method == APPEND and not sent.reply_to
    )


# ------------------------------------------------------------------ clerks and services


@check(
    f"{CLUES}answering.py:refusal_forgotten",
    rf"returned VERSION at {TIME}, after its attempt at server (\S+) was (answered WRONG_LEADER|not answered)",
)
def _(sentence, time, server, how):
    returned, attempt = carried(sentence, Returned, time), carried(sentence, Sent, target=server, method="KV.put")
    request = sentence.event(attempt)
    assert max(events(sentence, Controlled, before=returned, host=request.source)) < attempt < returned
    came = arrivals(sentence, request.source, attempt, returned)
    answers = [err(arrival.sent) for arrival in came if arrival.sent.reply_to == request.message]
    assert answers[:1] == ([] if how == "not answered" else ["WRONG_LEADER"])


@check(
    f"{CLUES}answering.py:refused_what_it_did",
    rf"server (\S+) answered .* with WRONG_LEADER at {TIME}, though it applied index (\d+) while it had the request, "
    r"and sent as the leader of term (\d+) before and afterwards",
)
def _(sentence, server, time, index, term):
    came, applied = carried(sentence, Delivered), carried(sentence, Applied, host=server)
    answered, led = carried(sentence, Sent, time, source=server), as_leader(sentence, server, int(term))
    assert min(led) < came < applied < answered < max(led)
    assert sentence.event(answered).reply_to == sentence.event(came).message
    assert int(index) in map(fields(sentence.event(applied)).get, ("command_index", "snapshot_index"))


@check(
    f"{CLUES}locking.py:lock_taken_wrongly",
    rf"clerk (\d+)'s acquire returned at {TIME}, though the last answer that it had got was (\w+ for|.*, which)",
)
def _(sentence, clerk, time, answer):
    host = f"c{clerk}"
    returned = carried(sentence, Returned, time, host=host)
    called = max(events(sentence, Controlled, before=returned, host=host, name="acquire"))
    asked = {sent.message for sent in events(sentence, Sent, called, returned, source=host).values()}
    firsts = {}
    for came in arrivals(sentence, host, called, returned):
        if came.sent.reply_to in asked:
            firsts.setdefault(came.sent.reply_to, came)
    *_, last = firsts.values()
    assert last.number == carried(sentence, Delivered)
    assert answer in (f"{err(last.sent)} for", f"{fields(last.sent).get('value')!r}, which")


@check(
    f"{CLUES}serving.py:time_of_a_put",
    r"sends entries ([\d.]+) ms after a put has come, applies one ([\d.]+) ms later, "
    r"and answers ([\d.]+) ms after that",
)
def _(sentence, *medians):
    known, under_way, stages = messages(sentence), {}, []
    for event in sentence.journal:
        if type(event) is Delivered and (request := known[event.message]).method == "KV.put" and not request.reply_to:
            under_way.setdefault(request.message, (request.target, {"came": event.at}))
        elif type(event) is Sent and event.reply_to in under_way:
            _, times = under_way.pop(event.reply_to)
            if err(event) == "OK" and list(times) == ["came", "sent", "applied"]:
                stages.append(
                    (times["sent"] - times["came"], times["applied"] - times["sent"], event.at - times["applied"])
                )
        for server, times in under_way.values():
            if type(event) is Applied and event.host == server:
                times.setdefault("applied", event.at)
            elif (
                type(event) is Sent
                and (event.source, event.method) == (server, APPEND)
                and fields(event).get("entries")
            ):
                times.setdefault("sent", event.at)
    assert tuple(f"{median(times) / MS:.1f}" for times in zip(*stages, strict=True)) == medians


@check(
    f"{CLUES}sharding.py:what_it_keeps_asking", r"in the last 5 s \w+ \d+ sent .* to group (\d+) (\d+) times, and got"
)
def _(sentence, group, count):
    message = sentence.event(carried(sentence, Sent))
    request = messages(sentence).get(message.reply_to, message)
    end = sentence.failure.report.trace.end  # the journal does not say when the test ended
    assert request.at >= end - 5000 * MS
    assert request.target.startswith(f"{group}.")
    sent = events(sentence, Sent, source=request.source, method=request.method).values()
    recent = [event for event in sent if event.at >= end - 5000 * MS and event.target.startswith(f"{group}.")]
    assert Counter(event.payload for event in recent)[request.payload] <= int(count) <= len(recent)


@check(f"{CLUES}waiting.py:what_a_clerk_hears", rf"; the last one, .* at {TIME}, has no answer")
def _(sentence, time):
    number = carried(sentence, Sent, time)
    request = sentence.event(number)
    assert not events(sentence, Sent, number, source=request.source)
    assert all(came.sent.reply_to != request.message for came in arrivals(sentence, request.source, number))


@check(
    f"{CLUES}waiting.py:what_a_submit_waits_for",
    rf"that waits began at {TIME}; server (\S+) last sent a message as the leader of term (\d+) at {TIME}",
)
def _(sentence, began, server, term, time):
    carried(sentence, Controlled, began, host=server, name="submit")
    assert carried(sentence, Sent, time, source=server) == max(as_leader(sentence, server, int(term)))


@check(
    f"{CLUES}waiting.py:what_a_submit_waits_for",
    r"server (\S+) has sent as the leader of term (\d+) before and since, and has put "
    r"(?:nothing after|the commands up to) index (\d+) into apply_ch",
)
def _(sentence, server, term, index):
    led = as_leader(sentence, server, int(term))
    assert min(led) < carried(sentence, Controlled, host=server, name="submit") < max(led)
    applied = [fields(event) for event in events(sentence, Applied, host=server).values()]
    indices = (body["snapshot_index" if body.get("snapshot_valid") else "command_index"] for body in applied)
    assert max(indices, default=0) == int(index)
