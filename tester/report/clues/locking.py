"""Clues about clerks that took a lock which was not free, or released a lock that was not their own."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import seconds
from tester.judge.clerk_rules import ONE_HOLDER
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.topics import UNSPECIFIED
from tester.trace.clerk_run import ClerkRequest, ClerkRun
from tester.trace.run_elements import Call


@explains(ONE_HOLDER, THREADS_SURVIVE, *UNSPECIFIED)
def lock_taken_wrongly(run: Case) -> Iterator[Clue]:
    """Finds an `acquire` that returned, though the replies to its clerk do not show that it got the lock."""
    marks = _marks(run.clerks)
    for call in _calls(run.clerks, "acquire"):
        if call.end is None or not (answered := _answered_during(run.clerks, call)):
            continue
        written = {request.value for request in run.clerks.during(call) if request.is_put}
        last = answered[-1]
        if objection := _objection(last, written):
            yield Clue(
                f"clerk {call.host[1:]}'s acquire() returned at {seconds(call.end)}, though {objection}",
                (last.answer_order, call.end_order),
                (call.host,),
            )
        if last.is_put:
            yield from _put_over_a_holder(answered, written, marks)


def _answered_during(run: ClerkRun, call: Call) -> list[ClerkRequest]:
    """Returns the requests of `call` whose answers came before it returned, in the order of those answers."""
    answered = [request for request in run.during(call) if 0 < request.answer_order < call.end_order]
    return sorted(answered, key=lambda request: request.answer_order)


def _objection(last: ClerkRequest, written: set[str]) -> str:
    """Says why the answer to the `last` request of an `acquire` does not give it the lock. Returns "" if it may."""
    if last.is_put and last.error not in ("OK", ""):
        return f"the last reply was {last.error} instead of OK, for {last.asked}"
    if not last.is_put and last.error == "OK" and last.value not in written:
        return f"its last get() returned {last.value!r}, a value that this acquire() had not written"
    return ""


def _put_over_a_holder(answered: list[ClerkRequest], written: set[str], marks: set[tuple[str, str]]) -> Iterator[Clue]:
    """Yields a clue if a clerk sent the put that ends `answered` just after it had read another clerk's mark."""
    put = answered[-1]
    gets = [get for get in answered if not get.is_put and get.key == put.key and get.answer_order < put.request.order]
    if not gets:
        return
    seen = gets[-1]
    if (put.key, seen.value) in marks and seen.value not in written:
        clerk = put.request.source
        yield Clue(
            f"clerk {clerk[1:]}'s acquire() sent {put.asked} at {seconds(put.request.sent)}, though the clerk had just "
            f"read the value {seen.value!r} from the lock's key; an acquire() writes that value to take the lock",
            (seen.answer_order, put.request.order),
            (clerk,),
        )


@explains(ONE_HOLDER, THREADS_SURVIVE)
def freed_at_another_version(run: Case) -> Iterator[Clue]:
    """Finds a `release` that retried a refused put with another version."""
    for call in _calls(run.clerks, "release"):
        puts = [put for put in run.clerks.during(call) if put.is_put]
        other = next((put for put in puts if put.version != puts[0].version), None)
        if other is not None:
            yield Clue(
                f"clerk {call.host[1:]}'s release(), called at {seconds(call.start)}, tried to write the value "
                f"{puts[0].value!r} at version {puts[0].version}, and then {other.value!r} at version "
                f"{other.version}; by then another clerk may have held the lock",
                (puts[0].request.order, other.request.order, call.order),
                (call.host,),
                other.key,
            )


@explains(ONE_HOLDER, THREADS_SURVIVE)
def same_name_in_two_clerks(run: Case) -> Iterator[Clue]:
    """Finds two clerks that write the same value into a lock to acquire it."""
    marks = _marks(run.clerks)
    first: dict[tuple[str, str], ClerkRequest] = {}
    for call in _calls(run.clerks, "acquire"):
        for put in run.clerks.during(call):
            if not put.is_put or (put.key, put.value) not in marks:
                continue
            other = first.setdefault((put.key, put.value), put)
            if other.request.source != put.request.source:
                yield Clue(
                    f"clerks {other.request.source[1:]} and {put.request.source[1:]} both write the value "
                    f"{put.value!r} into the lock to acquire it, so the value does not show which of them holds the "
                    "lock",
                    (other.request.order, put.request.order),
                    (other.request.source, put.request.source),
                )


def _marks(run: ClerkRun) -> set[tuple[str, str]]:
    """Returns the (key, value) pairs that mark a lock as taken.

    Such a pair is the last one that some `acquire` wrote, and no `release` ever wrote it.
    """
    taken: set[tuple[str, str]] = set()
    for call in _calls(run, "acquire"):
        if call.end is not None:
            taken.update([(put.key, put.value) for put in run.during(call) if put.is_put][-1:])
    return taken - {(put.key, put.value) for call in _calls(run, "release") for put in run.during(call) if put.is_put}


def _calls(run: ClerkRun, name: str) -> Iterator[Call]:
    return (call for call in run.trace.calls if call.name == name and call.host in run.exchanges)
