"""Tells who led at a moment of a run. It says nothing where Raft's messages leave a doubt."""

from __future__ import annotations

from tester.judge.trace.raft_exchanges import METHODS, VOTE, term_of
from tester.judge.trace.raft_run import RaftRun
from tester.judge.trace.run_elements import Message

__all__ = ["who_led_instead"]

_STILL_LEADS_NS = 200_000_000
"""How long after its last message a server surely leads, if no election starts: it need send only heartbeats."""


def who_led_instead(run: RaftRun, server: str, at: int) -> str:
    """Who led at `at` ns, as a clause about `server`; "" if `server` did, or if that is not known."""
    sent: dict[int, list[Message]] = {}
    """term -> what its leader sent in it."""
    candidacies: list[tuple[int, str]] = []
    for message in run.reading.messages.values():
        term = term_of(message)
        if message.reply_to or message.method not in METHODS or term < 0:
            continue
        if message.method != VOTE:
            reign = sent.setdefault(term, [])
            if not reign or reign[0].source == message.source:
                reign.append(message)
        elif message.sent <= at:
            candidacies.append((term, message.source))
    begun = [term for term, reign in sent.items() if reign[0].sent <= at]
    if not begun or sent[max(begun)][0].source == server:
        return ""
    last = sent[max(begun)][-1]
    rivals = {who for term, who in candidacies if term > max(begun)}
    life = run.life_at(last.source, last.order)
    has_stopped = life is not None and life.end_order <= run.reading.events
    if last.sent < at and (has_stopped or rivals or at - last.sent > _STILL_LEADS_NS):
        return ""
    if server in rivals:
        return ""  # it may have won, and not have said so yet
    has_led = any(sent[term][0].source == server for term in begun)
    return f"did not lead {'any more' if has_led else 'then'} (server {last.source} did)"
