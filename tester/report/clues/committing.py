"""Clues about entries that a leader commits too early, does not commit, never sends, or makes up."""

from __future__ import annotations

from collections.abc import Iterator

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import listed, seconds
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.elections import NEW_INDEX
from tester.judge.graded_rules import FEW_RPCS
from tester.judge.log_matching import ONE_ENTRY
from tester.report.clues.clue import Clue, JudgedRun, explains
from tester.report.clues.rule_groups import STALLED, UNSPECIFIED

__all__ = [
    "committed_too_early",
    "entries_nobody_started",
    "majority_without_effect",
    "never_sent",
]

_LATE_NS = 150_000_000
_OFTEN = 5


@explains(ON_A_MAJORITY)
def committed_too_early(run: JudgedRun) -> Iterator[Clue]:
    """If a leader committed an entry without a majority, describes whether it sent it, and who acknowledged it."""
    if "acknowledged" not in run.facts:
        return
    server, index = run.host, run.index
    term = max((term for name, term in run.appends_by_leader if name == server), default=0)
    appends = run.appends_by_leader.get((server, term), [])
    granted = [vote for vote in run.votes_asked_by(server) if vote.term > term and vote.granted]
    if granted:
        yield Clue(
            f"server {server} treats index {index} as committed, but has sent no AppendEntries in term "
            f"{granted[-1].term}, in which it was granted a vote; votes do not commit entries",
            (granted[-1].message.order,),
            (server,),
        )
        return
    incarnation = run.incarnation_at(server, run.trace.events)
    if not appends or incarnation is None or appends[-1].message.order < incarnation.order:
        return
    if run.trace.end - appends[-1].message.sent > _LATE_NS:
        return
    answered = [append for append in appends if append.accepted and append.reply is not None and append.reply.arrivals]
    if not any(append.first <= index <= append.last for append in appends):
        yield Clue(
            f"server {server} had not sent index {index} to any follower in term {term}",
            (appends[-1].message.order,),
            (server,),
        )
    elif not answered:
        yield Clue(
            f"server {server} has acted as the leader of term {term} since {seconds(appends[0].message.sent)}, but "
            "has received no successful AppendEntries reply in that term",
            (appends[0].message.order,),
            (server,),
        )
    else:
        replies = {rpc.reply.source: rpc.reply for rpc in answered if rpc.reply is not None and rpc.last >= index}
        who = f"only server {min(replies)} has" if len(replies) == 1 else f"{len(replies) or 'no'} servers have"
        yield Clue(
            f"{who} acknowledged index {index} in a reply that reached server {server} in term {term}; a majority "
            f"needs {run.majority - 1} of the {len(run.servers) - 1} followers",
            tuple(reply.arrival_orders[0] for reply in replies.values()) or (appends[-1].message.order,),
            (server,),
        )


@explains(*STALLED)
def majority_without_effect(run: JudgedRun) -> Iterator[Clue]:
    """Finds a leader that does not commit an entry of its term, though a majority has acknowledged it."""
    for (leader, term), appends in run.appends_by_leader.items():
        had: dict[str, int] = {}
        since: tuple[int, int, int] | None = None
        answers = sorted(
            (append.reply.arrival_orders[0], append.reply.arrivals[0], append.reply.source, append.last)
            for append in appends
            if append.accepted and append.reply is not None and append.reply.arrivals and not append.is_snapshot
        )
        own = min((append.own_from for append in appends if append.own_from), default=0)
        commit = max(append.commit for append in appends)
        for order, at, peer, index in answers:
            had[peer] = max(had.get(peer, 0), index)
            held = sorted(had.values(), reverse=True)[run.majority - 2] if len(had) >= run.majority - 1 else 0
            if own and held >= own and (since is None or held > since[0]):
                since = held, at, order
                applied = run.highest_applied(leader, run.trace.events + 1)
                end = appends[-1].message.sent
                if applied < held and end - at > 3 * _LATE_NS and commit < held:
                    owners = sorted(name for name, last in had.items() if last >= held)
                    yield Clue(
                        f"leader {leader} of term {term} has neither applied index {held} nor sent it as "
                        f"leader_commit; server{'s' * (len(owners) > 1)} {listed(owners)} had acknowledged that entry "
                        f"by {seconds(at)}, so a majority ({run.majority} of {len(run.servers)} servers) has the entry",
                        (order,),
                        (leader,),
                    )


@explains(*STALLED)
def never_sent(run: JudgedRun) -> Iterator[Clue]:
    """Finds a leader that accepted a command but never sent its entry to anybody."""
    for call, index, term in run.starts:
        appends = run.appends_by_leader.get((call.host, term), [])
        if any(rpc.first <= index <= rpc.last or (rpc.is_snapshot and index <= rpc.last) for rpc in appends):
            continue
        due = (rpc for rpc in appends if rpc.accepted and rpc.last >= index - 1)  # other followers are catching up
        later = [append for append in due if append.message.sent > call.start + _LATE_NS]
        if len({append.message.target for append in later}) >= len(run.servers) // 2 and len(later) >= _OFTEN:
            yield Clue(
                f"start() returned index {index} on leader {call.host} at {seconds(call.start)}, but the leader has "
                f"never sent that entry in term {term}, though {len(later)} of its later requests were accepted",
                (call.order,),
                (call.host,),
            )


@explains(NEW_INDEX, ONE_ENTRY, FEW_RPCS, THREADS_SURVIVE, *UNSPECIFIED)
def entries_nobody_started(run: JudgedRun) -> Iterator[Clue]:
    """Finds a leader that appended entries for which the test did not call `start`."""
    if not run.trace.is_whole:
        return
    started = {(call.host, term, index) for call, index, term in run.starts}
    waiting = {call.host for call in run.trace.calls if call.name == "start" and call.end is None}
    if not started:
        return
    for (leader, term), appends in run.appends_by_leader.items():
        for append in appends:
            nobody = [new for new in range(append.own_from, append.last + 1) if (leader, term, new) not in started]
            if append.own_from and nobody and leader not in waiting:
                yield Clue(
                    f"leader {leader} of term {term} sent a new entry at index {nobody[0]} at "
                    f"{seconds(append.message.sent)}, but start() had never returned that index",
                    (append.message.order,),
                    (leader, append.message.target),
                )
