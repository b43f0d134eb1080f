"""A clerk's requests are counted in every window of its call, and only idle time is a pause."""

from __future__ import annotations

from labrpc.wire.journal import Controlled, Delivered, Dropped, Journal, Sent
from tester.judge.clerk_pace import Pace, pace_of

SECOND = 1_000_000_000


def ask(journal: Journal, at: float, *, answered_at: float | None = None) -> None:
    """Adds a request of clerk 0. Without `answered_at`, the request is lost."""
    request = len(journal) + 1
    journal.append(Sent(round(at * SECOND), request, 0, "c0", 1, "0", "KV.get", b""))
    if answered_at is None:
        journal.append(Dropped(round(at * SECOND), request, "lost"))
        return
    journal.append(Delivered(round(at * SECOND), request))
    journal.append(Sent(round(answered_at * SECOND), request + 1, request, "0", 1, "c0", "KV.get", b""))
    journal.append(Delivered(round(answered_at * SECOND), request + 1))


def test_a_late_burst_and_the_pause_before_it_are_found():
    journal = Journal()
    for at in (0, 1, 5, 5.5, 6.5, 7):
        ask(journal, at)
    assert pace_of(journal, "c0") == Pace(most_requests=3, longest_pause=4)


def test_waiting_for_a_handler_is_no_pause():
    journal = Journal()
    ask(journal, 0, answered_at=9)
    ask(journal, 10)
    assert pace_of(journal, "c0").longest_pause == 1


def test_only_the_latest_call_counts():
    journal = Journal()
    for at in (0, 0.1, 5):
        ask(journal, at)
    journal.append(Controlled(6 * SECOND, "c0", 1, "get", b""))
    ask(journal, 20)
    assert pace_of(journal, "c0") == Pace(most_requests=1, longest_pause=0)
