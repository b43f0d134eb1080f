"""Clues about a thread of the code under test that died: what happened on the thread's server just before."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import seconds
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.trace.raft_exchanges import INSTALL, METHODS, term_of
from tester.trace.raft_run import RaftRun
from tester.trace.run_elements import RAFT

_JUST_NS = 50_000_000
_LATE_NS = 100_000_000


@explains(THREADS_SURVIVE)
def before_the_death(run: Case) -> Iterator[Clue]:
    """Finds an unusual event just before the thread died: a late or stale message, a snapshot, or a restart."""
    server, thread = run.host, str(run.facts.get("thread"))
    if server not in run.servers:
        return
    applied = run.applied.get(server, [])
    if thread == "lab apply" and applied:
        yield Clue(
            "the service calls snapshot() as soon as it has taken a command out of apply_ch; the last command before "
            f"the exception was index {applied[-1].value} at {seconds(applied[-1].at)}",
            (applied[-1].order,),
            (server,),
        )
        return
    yield from _unusual_message(run, server, thread)
    if run.verdict.place.startswith("raft/"):
        yield from _snapshot(run, server, thread)
    incarnation = run.incarnation_at(server, run.trace.events)
    if incarnation is not None and incarnation.number > 1 and run.trace.end - incarnation.start < _JUST_NS:
        yield Clue(
            f"server {server} had restarted at {seconds(incarnation.start)}, just before the exception",
            (incarnation.order,),
            (server,),
        )


def _unusual_message(run: RaftRun, server: str, thread: str) -> Iterator[Clue]:
    arrived = [arrival for arrival in run.arrivals_at(server) if arrival.message.service == RAFT]
    if not arrived:
        return
    order, at, last = arrived[-1]
    if run.trace.end - at > _JUST_NS:
        return
    if thread != last.method and (thread in METHODS or not last.reply_to):  # another thread got that message
        return
    request = run.trace.messages.get(last.reply_to, last)
    term, name = term_of(request), request.method.partition(".")[2]
    what = f"the answer to its {name}" if last.reply_to else f"server {last.source}'s {name}"
    text = f"the last Raft message to reach server {server}, at {seconds(at)}, is {what}"
    earlier = [(sent.sender_term, "sent", sent.order) for sent in run.sent_by(server) if sent.order < order]
    earlier += [(arrival.message.sender_term, "received", arrival.order) for arrival in arrived[:-1]]
    newest, how, shown_at = max(earlier, default=(0, "", 0))
    if 0 < term < newest:
        yield Clue(
            f"{text} of term {term}; that term was out of date, because the receiver had already {how} a message of "
            f"term {newest}",
            (order, shown_at),
            (server,),
        )
    elif at - request.sent > _LATE_NS:
        yield Clue(
            f"{text}; that message arrived late (the request was sent at {seconds(request.sent)})",
            (order, request.order),
            (server,),
        )


def _snapshot(run: RaftRun, server: str, thread: str) -> Iterator[Clue]:
    if thread == INSTALL:
        return
    for append in reversed(run.appends_to(server)):
        message = append.message
        if append.is_snapshot and message.arrivals:
            if run.trace.end - message.arrivals[0] < _JUST_NS:
                yield Clue(
                    f"a snapshot of index {append.last} had reached server {server} at "
                    f"{seconds(message.arrivals[0])}, just before the exception",
                    (message.arrival_orders[0],),
                    (server,),
                )
            return
