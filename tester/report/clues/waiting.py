"""Clues about calls that never return, and about submits that return the wrong result."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import pairwise

from labrpc.base.code_rules import CALLS_RETURN
from tester.base.text import seconds
from tester.judge.graded_rules import DISTINCT_RESULTS, OWN_RESULT
from tester.judge.trace.run_elements import Call
from tester.report.clues.clue import Clue, JudgedRun, explains

__all__ = ["equal_results", "what_a_clerk_hears", "what_a_submit_waits_for", "whose_result"]

_LATEST = 40
_LONG_NS = 1_000_000_000
_RACE_NS = 2_000_000


@explains(CALLS_RETURN)
def what_a_clerk_hears(run: JudgedRun) -> Iterator[Clue]:
    """Summarises the latest requests of a clerk's call that hangs, and the answers to them."""
    began = max((call.order for call in run.clerks.calls[run.host]), default=0)
    exchanges = [sent for sent in run.clerks.exchanges.get(run.host, [])[-_LATEST:] if sent.request.order > began]
    if not exchanges:
        return
    kinds: Counter[str] = Counter()
    written = {exchange.value for exchange in run.clerks.exchanges[run.host] if exchange.is_put}
    for exchange in exchanges:
        answer = f"answered {exchange.error}" if exchange.answer_order else "not answered"
        if exchange.answer_order and not exchange.is_put and exchange.error == "OK":
            own = " (the clerk's own value)" if exchange.value and exchange.value in written else ""
            answer = f"answered {exchange.value!r}{own}"
        asked = f"put({exchange.key!r}, …, version {exchange.version})" if exchange.is_put else exchange.asked
        kinds[f"{asked} to server {exchange.request.target}, {answer}"] += 1
    text = "; ".join(f"{kind} ({count} times)" if count > 1 else kind for kind, count in kinds.most_common(3))
    since = seconds(exchanges[0].request.sent)
    last = exchanges[-1]
    if not last.answer_order and run.trace.end - last.request.sent > _LONG_NS:
        text += f"; the last one, {last.asked} at {seconds(last.request.sent)}, has no answer"
    yield Clue(
        f"the latest requests of clerk {exchanges[0].request.source[1:]}, since {since}: {text}",
        (last.request.order, exchanges[0].request.order),
        (run.host,),
    )


@explains(CALLS_RETURN)
def what_a_submit_waits_for(run: JudgedRun) -> Iterator[Clue]:
    """Describes the server of a submit that hangs: whether it still leads, and how far it has applied its log."""
    submits = [call for call in run.clerks.calls[run.host] if call.name == "submit"]
    open_calls = [call for call in submits if call.end is None]
    if run.facts.get("call") != "submit" or not open_calls:
        return
    server, call = run.host, run.own(open_calls)[0]
    led = [
        (appends[0].message.order, appends[-1].message.sent, term, appends[-1].message.order)
        for (name, term), appends in run.appends_by_leader.items()
        if name == server and appends[0].message.order < call.order
    ]
    _, last, term, last_order = max(led, default=(0, 0, 0, 0))
    began = f"the waiting submit() began at {seconds(call.start)}"
    if not term:
        yield Clue(f"{began}, before server {server} had sent anything as a leader", (call.order,), (server,))
        return
    if last < call.start or run.trace.end - last > _LONG_NS:
        text = f"{began}; server {server} last sent a message as the leader of term {term} at {seconds(last)}"
        waited = [submit for submit in submits if submit.start <= last and (submit.end is None or last <= submit.end)]
        if returned := sum(submit.end is not None for submit in waited):
            text += f"; {returned} of {len(waited)} calls of submit() that were waiting then have returned"
        yield Clue(text, (call.order, last_order), (server,))
        return
    commit = max((append.commit for append in run.appends if append.message.source == server), default=0)
    last_index = run.highest_applied(server, run.trace.events)
    done = f"has put the commands up to index {last_index} into apply_ch"
    if last_index < commit:
        done = f"has put nothing after index {last_index} into apply_ch, though it has sent leader_commit {commit}"
    text = f"{began}; server {server} has acted as the leader of term {term} before and after that time, and {done}"
    yield Clue(text, (call.order,), (server,))


@explains(OWN_RESULT)
def whose_result(run: JudgedRun) -> Iterator[Clue]:
    """Finds a snapshot that the server took just as the submit returned without a result."""
    server = run.host
    ends = [call.end for call in run.own(run.clerks.calls[server]) if call.name == "submit" and call.end is not None]
    taken = [note for note in run.notes(server, "snapshot") if any(abs(note.at - end) < _RACE_NS for end in ends)]
    if taken and not run.facts.get("has_value"):
        yield Clue(
            f"submit() returned on server {server} just as that server installed the leader's snapshot (index "
            f"{taken[-1].value}, at {seconds(taken[-1].at)}); a snapshot does not show whether the submitted request "
            "was executed",
            (taken[-1].order,),
            (server,),
        )


@explains(DISTINCT_RESULTS)
def equal_results(run: JudgedRun) -> Iterator[Clue]:
    results: dict[str, list[Call]] = defaultdict(list)
    for call in run.own(run.trace.calls):
        if call.name == "submit" and call.end is not None:
            results[repr(call.result)].append(call)
    for text, calls in results.items():
        for one, other in pairwise(calls):
            if one.host == other.host and one.end is not None and other.end is not None:
                yield Clue(
                    f"two calls of submit() on server {one.host} returned the same result, {text}, at "
                    f"{seconds(one.end)} and {seconds(other.end)}",
                    (one.end_order, other.end_order),
                    (one.host,),
                )
