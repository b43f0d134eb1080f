"""Clues about calls that never return, and about submits that return the wrong result."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.host_names import host_order
from tester.base.text import listed, seconds
from tester.judge.graded_rules import DISTINCT_RESULTS, OWN_RESULT
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.trace.clerk_run import ClerkRequest
from tester.trace.raft_exchanges import Append
from tester.trace.run_elements import Call

_LATEST = 40
_MOST_KINDS = 3
_LONG_NS = 1_000_000_000
_RACE_NS = 2_000_000


@explains(CALLS_RETURN)
def what_a_clerk_hears(run: Case) -> Iterator[Clue]:
    """Summarises the latest requests of a clerk's call that hangs, and the answers to them."""
    began = max((call.order for call in run.clerks.calls[run.host]), default=0)
    exchanges = run.clerks.exchanges.get(run.host, [])
    latest = [exchange for exchange in exchanges[-_LATEST:] if exchange.request.order > began]
    if not latest:
        return
    first, last = latest[0], latest[-1]
    text = _most_frequent(latest, written={exchange.value for exchange in exchanges if exchange.is_put})
    if not last.answer_order and run.trace.end - last.request.sent > _LONG_NS:
        text += f"; the last one, {last.asked} at {seconds(last.request.sent)}, has no answer"
    yield Clue(
        f"the latest requests of clerk {run.host[1:]}, since {seconds(first.request.sent)}: {text}",
        (last.request.order, first.request.order),
        (run.host,),
    )


def _most_frequent(exchanges: list[ClerkRequest], written: set[str]) -> str:
    """Lists the most frequent kinds of `exchanges`. `written` are all values that the clerk has tried to put."""
    targets_by_kind: dict[tuple[str, str], list[str]] = defaultdict(list)
    for exchange in exchanges:
        # Puts that differ only in their value count as one kind, and so do the refusals of all followers.
        asked = f"put({exchange.key!r}, …, version {exchange.version})" if exchange.is_put else exchange.asked
        targets_by_kind[asked, _answer_in_words(exchange, written)].append(exchange.request.target)
    kinds = sorted(targets_by_kind.items(), key=lambda kind: -len(kind[1]))
    texts = []
    for (asked, answer), targets in kinds[:_MOST_KINDS]:
        text = f"{asked} to {_servers(targets)}, {answer}"
        texts.append(f"{text} ({len(targets)} times)" if len(targets) > 1 else text)
    if omitted := sum(len(targets) for _, targets in kinds[_MOST_KINDS:]):
        texts.append(f"and {omitted} more")
    return "; ".join(texts)


def _servers(targets: list[str]) -> str:
    names = sorted(set(targets), key=host_order)
    return f"server {names[0]}" if len(names) == 1 else f"servers {listed(names)}"


def _answer_in_words(exchange: ClerkRequest, written: set[str]) -> str:
    if not exchange.answer_order:
        return "no answer arrived"
    if exchange.is_put or exchange.error != "OK":
        return f"answered {exchange.error}"
    if exchange.value and exchange.value in written:
        return f"answered {exchange.value!r} (the clerk's own value)"
    return f"answered {exchange.value!r}"


@explains(CALLS_RETURN)
def what_a_submit_waits_for(run: Case) -> Iterator[Clue]:
    """Describes the server of a submit that hangs: whether it still leads, and how far it has applied its log."""
    server = run.host
    submits = [call for call in run.clerks.calls[server] if call.name == "submit"]
    open_calls = [call for call in submits if call.end is None]
    if run.facts.get("call") != "submit" or not open_calls:
        return
    call = run.own(open_calls)[0]
    began = f"the waiting submit() began at {seconds(call.start)}"
    last = _end_of_leadership(run, call)
    if last is None:
        yield Clue(f"{began}, before server {server} had sent anything as a leader", (call.order,), (server,))
    elif last.message.sent < call.start or run.trace.end - last.message.sent > _LONG_NS:
        yield Clue(f"{began}; {_no_longer_leads(last, submits)}", (call.order, last.message.order), (server,))
    else:
        yield Clue(f"{began}; {_still_leads(run, last.term)}", (call.order,), (server,))


def _end_of_leadership(run: Case, submit: Call) -> Append | None:
    """Returns the last message of the latest leadership that the server had begun before `submit`, if there is one."""
    leaderships = [
        appends
        for (leader, _), appends in run.appends_by_leader.items()
        if leader == run.host and appends[0].message.order < submit.order
    ]
    latest = max(leaderships, key=lambda appends: appends[0].message.order, default=None)
    if latest is None or not latest[-1].term:  # no server is elected in term 0
        return None
    return latest[-1]


def _no_longer_leads(last: Append, submits: list[Call]) -> str:
    """Says when the server sent `last`, and how many of the `submits` that were waiting then have returned."""
    at = last.message.sent
    text = f"server {last.message.source} last sent a message as the leader of term {last.term} at {seconds(at)}"
    waited = [submit for submit in submits if submit.start <= at and (submit.end is None or at <= submit.end)]
    if returned := sum(submit.end is not None for submit in waited):
        text += f"; {returned} of {len(waited)} calls of submit() that were waiting then have returned"
    return text


def _still_leads(run: Case, term: int) -> str:
    """Says that the verdict's server has remained the leader of `term`, and how far it has applied its log."""
    commit = max((append.commit for append in run.appends if append.message.source == run.host), default=0)
    applied = run.highest_applied(run.host, run.trace.events)
    if applied < commit:
        done = f"has put no entry after index {applied} into apply_ch, though it has sent leader_commit {commit}"
    else:
        done = f"has put the commands up to index {applied} into apply_ch"
    return f"server {run.host} has acted as the leader of term {term} before and after that time, and {done}"


@explains(OWN_RESULT)
def whose_result(run: Case) -> Iterator[Clue]:
    """Finds a snapshot that the server took just as the submit returned without a result."""
    server = run.host
    ends = [call.end for call in run.own(run.clerks.calls[server]) if call.name == "submit" and call.end is not None]
    taken = [note for note in run.notes(server, "snapshot") if any(abs(note.at - end) < _RACE_NS for end in ends)]
    if taken and not run.facts.get("has_value"):
        yield Clue(
            f"submit() returned on server {server} just as that server gave its service a snapshot (index "
            f"{taken[-1].value}, at {seconds(taken[-1].at)}); a snapshot does not show whether the submitted request "
            "was executed",
            (taken[-1].order,),
            (server,),
        )


@explains(DISTINCT_RESULTS)
def equal_results(run: Case) -> Iterator[Clue]:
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
