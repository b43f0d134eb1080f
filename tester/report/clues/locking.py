"""Clues about locks: who took one without being told that it is free, or freed one that was not its own."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import seconds
from tester.judge.trace.clerk_run import ClerkRequest, ClerkRun
from tester.judge.trace.run_elements import Call
from tester.report.clues.clue import Clue, JudgedRun, about

__all__ = ["freed_at_another_version", "lock_taken_wrongly", "mark_of_the_clerk", "same_name_in_two_clerks"]


def lock_taken_wrongly(run: JudgedRun) -> Iterator[Clue]:
    """An `acquire` that returned though the clerk's last answer did not say that it has the lock."""
    for call in _calls(run.clerks, "acquire"):
        if call.end is None:
            continue
        answered = [
            each for each in run.clerks.during(call) if each.answer_order and each.answer_order < call.end_order
        ]
        answered.sort(key=lambda each: each.answer_order)
        if not answered:
            continue
        last, puts = answered[-1], {each.value for each in run.clerks.during(call) if each.is_put}
        name = f"clerk {call.host[1:]}'s acquire returned at {seconds(call.end)}"
        if last.is_put and last.error not in ("OK", ""):
            yield Clue(
                f"{name}, though the last answer that it had got was {last.error} for its {last.asked}",
                (last.answer_order, call.end_order),
            )
        if not last.is_put and last.value not in puts:
            held = "that the lock is free" if not last.value else f"{last.value!r}, which it had not written"
            yield Clue(
                f"{name}, though the last answer that it had got was {held}", (last.answer_order, call.end_order)
            )
        seen = [each for each in answered[:-1] if not each.is_put and each.key == last.key]
        if last.is_put and seen and seen[-1].value and seen[-1].value not in puts:
            yield Clue(
                f"{name} by {last.asked}, though it had just been told that the lock holds {seen[-1].value!r}, the "
                "mark of somebody else",
                (seen[-1].answer_order, call.end_order),
            )


@about(THREADS_SURVIVE)
def mark_of_the_clerk(run: JudgedRun) -> Iterator[Clue]:
    """Whether a second Lock object of a clerk took the lock for its own."""
    if run.facts.get("thread") == "test calls acquire_with_another":
        yield Clue(
            "the Lock object that fails has not acquired this lock: another object of the same clerk has, so the mark "
            "in the lock must tell objects apart, not clerks"
        )


def freed_at_another_version(run: JudgedRun) -> Iterator[Clue]:
    """A `release` that repeats a refused put with another version."""
    for call in _calls(run.clerks, "release"):
        puts = [each for each in run.clerks.during(call) if each.is_put]
        versions = sorted({each.version for each in puts})
        if len(versions) > 1:
            yield Clue(
                f"clerk {call.host[1:]}'s release, called at {seconds(call.start)}, put {puts[0].value!r} at version "
                f"{versions[0]}, and then at version {versions[1]}: somebody else may have the lock by then",
                tuple(each.request.order for each in puts),
            )


def same_name_in_two_clerks(run: JudgedRun) -> Iterator[Clue]:
    """Two clerks that write the same mark into a lock."""
    marks: dict[tuple[str, str], ClerkRequest] = {}
    for call in _calls(run.clerks, "acquire"):
        for each in run.clerks.during(call):
            if not each.is_put or not each.value:
                continue
            other = marks.setdefault((each.key, each.value), each)
            if other.request.source != each.request.source:
                yield Clue(
                    f"clerks {other.request.source[1:]} and {each.request.source[1:]} both write {each.value!r} into "
                    "the lock: how does each know its own mark?",
                    (other.request.order, each.request.order),
                )


def _calls(run: ClerkRun, name: str) -> Iterator[Call]:
    return (call for call in run.reading.calls if call.name == name and call.host in run.exchanges)
