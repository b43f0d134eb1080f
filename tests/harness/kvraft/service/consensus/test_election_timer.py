"""After a stall of the event loop, the election timer gives a follower time to read its leader's messages."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from kvraft.service.consensus.elections import ElectionTimer


@pytest.mark.parametrize(("hears_leader", "expected"), [(True, []), (False, [20])], ids=["heartbeat", "silence"])
def test_a_second_stall_is_forgiven_only_if_the_leader_was_heard_in_between(monkeypatch, hears_leader, expected):
    now, timeouts = 0, []
    loop = Mock(call_at=Mock(side_effect=lambda at, _: Mock(when=lambda: at)))
    monkeypatch.setattr("kvraft.service.consensus.elections.asyncio", Mock(get_running_loop=lambda: loop))
    monkeypatch.setattr("kvraft.service.consensus.elections.time", SimpleNamespace(monotonic=lambda: now))
    timer = ElectionTimer(lambda: timeouts.append(now), grace=0.1)
    timer.set(1)

    for now in (10, 20):
        _, tick = loop.call_at.call_args.args
        tick()
        if hears_leader:
            timer.set(now + 1)

    assert timeouts == expected
