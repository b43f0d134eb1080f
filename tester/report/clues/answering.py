"""Clues about answers to clients that bypass the log, or that contradict an earlier attempt of the same put."""

from __future__ import annotations

import bisect
import math
from collections.abc import Iterator
from itertools import pairwise

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.clerk_rules import CERTAIN_VERSION, JUSTIFIED_MAYBE, TOLD_RESULT
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.topics import RIGHT_RESULT, UNSPECIFIED, WRONG_RESULT
from tester.trace.clerk_run import ClerkRequest
from tester.trace.payload_decoding import err_of, member_name
from tester.trace.run_elements import Call, Message

_AT_ONCE_NS = 1_000_000


@explains(*WRONG_RESULT, *UNSPECIFIED)
def answered_from_own_state(run: Case) -> Iterator[Clue]:
    """Finds a server that answered the faulty operation on its own: it applied nothing between request and reply."""
    if not run.applied:
        return
    for exchange in reversed(list(run.clerks.all())):
        request, reply = exchange.request, exchange.reply
        if reply is None or exchange.error not in ("OK", "NO_KEY", "VERSION") or not _is_of_the_verdict(run, request):
            continue
        if run.verdict.breaks(*UNSPECIFIED) and reply.arrivals[0] < run.trace.end - _AT_ONCE_NS:
            continue  # a lease allows such an answer, so it counts only if the test failed on getting it
        done = run.applied.get(reply.source, [])
        first = bisect.bisect_right(done, request.arrival_orders[0], key=lambda note: note.order)
        if first == len(done) or done[first].order >= reply.order:
            yield Clue(
                f"server {reply.source} answered {host_title(request.source)}'s {exchange.asked} with "
                f"{exchange.error} at {seconds(reply.sent)}, though the server had applied no command since the "
                "request arrived, so the answer may be out of date",
                (request.arrival_orders[0], reply.order),
                (reply.source, request.source),
                exchange.key,
            )


def _is_of_the_verdict(run: Case, request: Message) -> bool:
    """Whether `request` belongs to the faulty operation, as far as the verdict's facts describe that operation."""
    kind = run.facts.get("call")
    if kind in ("get", "put") and (request.source, request.method) != (run.host, f"KV.{kind}"):
        return False
    called = float(run.facts.get("called_ns") or 0)
    returned = float(run.facts.get("returned_ns") or math.inf)
    return called <= request.sent <= returned


@explains(CERTAIN_VERSION, TOLD_RESULT, *WRONG_RESULT)
def refusal_forgotten(run: Case) -> Iterator[Clue]:
    """Finds out whether the verdict's put returned VERSION, though an earlier attempt may have taken effect."""
    if not run.facts.get("is_refused"):  # a store that remembers requests may know that the attempt had no effect
        return
    for call in reversed(run.own(run.trace.calls)):
        if run.host and call.host != run.host:
            continue
        if call.name == "put" and member_name(call.result) == "VERSION" and call.host in run.clerks.exchanges:
            yield from _uncertain_attempt(run, call, list(run.clerks.during(call)))


def _uncertain_attempt(run: Case, put: Call, attempts: list[ClerkRequest]) -> Iterator[Clue]:
    """Describes the likeliest of the `attempts` of `put` to have taken effect unnoticed, except for the last one."""
    # A server that answers WRONG_LEADER may have appended the command before it lost its leadership.
    suspects = [attempt for attempt in attempts[:-1] if attempt.error in ("", "OK", "WRONG_LEADER")]
    if not suspects or put.end is None:
        return
    ok_by_request = {request.number: reply for request, reply in run.answers if err_of(reply.body) == "OK"}
    executed_attempts = [attempt for attempt in suspects if attempt.request.number in ok_by_request]
    uncertain = max(executed_attempts or suspects, key=lambda attempt: _handling_time(run, attempt.request))
    how = "got no reply"
    orders = [uncertain.request.order, put.end_order]
    ok = ok_by_request.get(uncertain.request.number)
    if ok is not None and ok.order < put.end_order:
        how = "was answered OK" if ok.arrivals else "was answered with an OK that did not arrive"
        orders.append(ok.order)
    elif 0 < uncertain.answer_order < put.end_order:
        how = f"was answered {uncertain.error}"
        orders.append(uncertain.answer_order)
    yield Clue(
        f"clerk {put.host[1:]}'s {attempts[0].asked} returned VERSION at {seconds(put.end)}, after its attempt at "
        f"server {uncertain.request.target} {how} (put() must return MAYBE if an earlier attempt may have taken "
        "effect)",
        tuple(orders),
        (put.host,),
        uncertain.key,
    )


def _handling_time(run: Case, request: Message) -> int:
    """Returns for how many ns a server left `request` unanswered. One that appends nothing usually refuses at once."""
    if not request.arrivals:
        return -1
    answered_at = next((reply.sent for asked, reply in run.answers if asked is request), run.trace.end)
    return answered_at - request.arrivals[0]


@explains(RIGHT_RESULT, JUSTIFIED_MAYBE)
def refused_what_it_did(run: Case) -> Iterator[Clue]:
    """Finds a server that answered WRONG_LEADER, though it applied a command meanwhile and went on as leader."""
    if run.facts.get("sent_again_after") != "WRONG_LEADER":
        return
    for exchange in run.clerks.all():
        reply = exchange.reply
        if reply is None or exchange.error != "WRONG_LEADER":
            continue
        server, came = reply.source, exchange.request.arrival_orders[0]
        done = [note for note in run.applied.get(server, []) if came < note.order < reply.order]
        for (leader, term), appends in run.appends_by_leader.items():
            if (
                leader == server
                and done
                and appends[0].message.order < came
                and appends[-1].message.order > reply.order
            ):
                yield Clue(
                    f"server {server} answered {exchange.asked} with WRONG_LEADER at {seconds(reply.sent)}, though it "
                    f"applied index {done[-1].value} while handling the request, and acted as the leader of term "
                    f"{term} before and afterwards",
                    (done[-1].order, reply.order, came),
                    (server, reply.target),
                    exchange.key,
                )


@explains(CERTAIN_VERSION, JUSTIFIED_MAYBE, *WRONG_RESULT)
def asked_all_at_once(run: Case) -> Iterator[Clue]:
    for exchanges in run.clerks.exchanges.values():
        for one, other in pairwise(exchanges):
            same = one.is_put and one.asked == other.asked and one.request.target != other.request.target
            if same and other.request.sent - one.request.sent < _AT_ONCE_NS and one.answer_order > other.request.order:
                yield Clue(
                    f"clerk {one.request.source[1:]} sent {one.asked} to servers {one.request.target} and "
                    f"{other.request.target} within a millisecond, at {seconds(one.request.sent)}, without waiting "
                    "for the first reply; either copy may take effect",
                    (one.request.order, other.request.order),
                    (one.request.source,),
                    one.key,
                )
