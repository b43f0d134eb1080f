"""`BatchDelay`: which clients a log entry waits for."""

from __future__ import annotations

from kvraft.service.node.batch_delay import WAIT_SECONDS, BatchDelay


def rounds(delay: BatchDelay, clients: str, pause: float, count: int = 30) -> float:
    """Answers all `clients` together, and has them ask again after `pause` seconds. Returns the time at the end."""
    now = 0.0
    for _ in range(count):
        delay.answered(clients, now)
        now += pause
        for client in clients:
            delay.asked(client, now)
    return now


def test_those_who_ask_again_at_once_are_expected():
    delay = BatchDelay()
    now = rounds(delay, "abcdef", WAIT_SECONDS / 2)
    assert not delay.is_expected, "all are there"
    delay.answered("abcdef", now)
    for client in "abcde":
        assert delay.is_expected
        delay.asked("x", now)
        delay.asked(client, now)
        delay.asked(client, now)
    assert delay.is_expected, "f is missing; that x came, and a to e twice, is no matter"
    delay.asked("f", now)
    assert not delay.is_expected


def test_nobody_waits_for_clients_that_take_their_time():
    delay = BatchDelay()
    now = rounds(delay, "abcdef", WAIT_SECONDS * 2)
    delay.answered("abcdef", now)
    assert not delay.is_expected


def test_what_clients_do_is_learned_anew():
    delay = BatchDelay()
    rounds(delay, "abcdef", WAIT_SECONDS * 2)
    now = rounds(delay, "abcdef", 0.0)
    delay.answered("abcdef", now)
    assert delay.is_expected
