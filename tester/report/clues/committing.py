"""Clues about entries that a leader commits too early, does not commit, never sends, or makes up."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import listed, seconds
from tester.judge.commitment import ON_A_MAJORITY
from tester.judge.elections import NEW_INDEX
from tester.judge.graded_rules import FEW_RPCS
from tester.judge.log_matching import ONE_ENTRY
from tester.judge.started_commands import STARTED_COMMAND
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.clues.replies import Acknowledgement, acknowledgements
from tester.report.topics import STALLED, UNSPECIFIED
from tester.trace.raft_exchanges import Append
from tester.trace.run_elements import Message

_LATE_NS = 150_000_000
_OFTEN = 5


@explains(ON_A_MAJORITY)
def committed_too_early(run: Case) -> Iterator[Clue]:
    """If a leader committed an entry without a majority, describes whether it sent it, and who acknowledged it."""
    if "acknowledged" not in run.facts:
        return
    server = run.host
    term = run.last_term_led_by(server)
    appends = run.appends_by_leader.get((server, term), [])
    granted = [vote for vote in run.votes_asked_by(server) if vote.term > term and vote.granted]
    if granted:
        yield Clue(
            f"server {server} applied index {run.index}, but has sent no AppendEntries in term "
            f"{granted[-1].term}, in which it was granted a vote; votes do not commit entries",
            (granted[-1].message.order,),
            (server,),
        )
    elif appends and _still_leads(run, appends[-1].message):
        yield _how_far_it_got(run, appends)


def _still_leads(run: Case, last_append: Message) -> bool:
    """Whether a leader sent `last_append` just before the end of the run, and has not stopped or restarted since."""
    incarnation = run.incarnation_at(last_append.source, run.trace.events)
    if incarnation is None or last_append.order < incarnation.order:
        return False
    return run.trace.end - last_append.sent <= _LATE_NS


def _how_far_it_got(run: Case, appends: list[Append]) -> Clue:
    """Says how far the verdict's entry got with the leader's `appends`: not sent, not answered, or to a minority."""
    server, index = run.host, run.index
    term = appends[0].term
    if not any(append.first <= index <= append.last for append in appends):
        return Clue(
            f"server {server} had not sent index {index} to any follower in term {term}",
            (appends[-1].message.order,),
            (server,),
        )
    replies = acknowledgements(appends)
    if not replies:
        return Clue(
            f"server {server} has acted as the leader of term {term} since {seconds(appends[0].message.sent)}, but "
            "has received no successful AppendEntries reply in that term",
            (appends[0].message.order,),
            (server,),
        )
    arrivals = {reply.follower: reply.order for reply in replies if reply.log_index >= index}
    who = f"only server {min(arrivals)} has" if len(arrivals) == 1 else f"{len(arrivals) or 'no'} servers have"
    return Clue(
        f"{who} acknowledged index {index} in a reply that reached server {server} in term {term}; a majority "
        f"needs {run.majority - 1} of the {len(run.servers) - 1} followers",
        tuple(arrivals.values()) or (appends[-1].message.order,),
        (server,),
    )


@explains(*STALLED)
def majority_without_effect(run: Case) -> Iterator[Clue]:
    """Finds a leader that does not commit an entry of its term, though a majority has acknowledged it."""
    for (leader, term), appends in run.appends_by_leader.items():
        announced = max(append.commit for append in appends)
        applied = run.highest_applied(leader, run.trace.events + 1)
        for index, followers, deciding in _majorities(run, appends):
            had_time = appends[-1].message.sent - deciding.at > 3 * _LATE_NS
            if had_time and applied < index and announced < index:
                servers = "servers" if len(followers) > 1 else "server"
                yield Clue(
                    f"leader {leader} of term {term} has neither applied index {index} nor sent it as leader_commit; "
                    f"{servers} {listed(followers)} had acknowledged that entry by {seconds(deciding.at)}, which "
                    f"with the leader makes a majority ({run.majority} of {len(run.servers)} servers)",
                    (deciding.order,),
                    (leader,),
                )


class _Majority(NamedTuple):
    """With the `deciding` reply, the leader and these `followers` were a majority that had `log_index`."""

    log_index: int
    followers: list[str]
    deciding: Acknowledgement


def _majorities(run: Case, appends: list[Append]) -> Iterator[_Majority]:
    """Yields each advance of the commit index that the replies to one leader's `appends` allow (Fig. 2, Leaders)."""
    # §5.4.2: a leader counts replicas only for the entries of its own term.
    next_to_commit = _first_own_index(appends)
    if not next_to_commit:
        return
    needed = run.majority - 1  # the leader has the entry itself
    match_index: dict[str, int] = {}
    for reply in sorted(acknowledgements(append for append in appends if not append.is_snapshot)):
        match_index[reply.follower] = max(match_index.get(reply.follower, 0), reply.log_index)
        held = sorted(match_index.values(), reverse=True)[needed - 1] if len(match_index) >= needed else 0
        if held >= next_to_commit:
            next_to_commit = held + 1
            yield _Majority(held, sorted(name for name, last in match_index.items() if last >= held), reply)


def _first_own_index(appends: list[Append]) -> int:
    """Returns the lowest index at which a leader sent an entry of its own term, or 0 if it sent none."""
    return min((append.own_from for append in appends if append.own_from), default=0)


@explains(*STALLED)
def never_sent(run: Case) -> Iterator[Clue]:
    """Finds a leader that accepted a command but never sent its entry to anybody."""
    for call, index, term in run.starts:
        appends = run.appends_by_leader.get((call.host, term), [])
        if any(_carries(append, index) for append in appends):
            continue
        later = _chances_to_send(appends, index, call.start + _LATE_NS)
        followers = {append.message.target for append in later}
        if len(followers) >= run.majority - 1 and len(later) >= _OFTEN:
            yield Clue(
                f"start(), called at {seconds(call.start)}, returned index {index}, but leader {call.host} has never "
                f"sent that entry in term {term}, though {len(later)} of its later requests were accepted",
                (call.order,),
                (call.host,),
            )


def _carries(append: Append, index: int) -> bool:
    return index <= append.last and (append.is_snapshot or append.first <= index)


def _chances_to_send(appends: list[Append], index: int, since: int) -> list[Append]:
    """Returns the `appends` after `since` ns whose follower had all entries before `index`, and so was due that one."""
    return [rpc for rpc in appends if rpc.accepted and rpc.last >= index - 1 and rpc.message.sent > since]


@explains(NEW_INDEX, ONE_ENTRY, STARTED_COMMAND, FEW_RPCS, THREADS_SURVIVE, *UNSPECIFIED)
def entries_nobody_started(run: Case) -> Iterator[Clue]:
    """Finds a leader that appended entries for which the test did not call `start`."""
    if not run.trace.is_whole or not run.starts:  # the trace does not show all calls of `start`
        return
    started = {(call.host, term, index) for call, index, term in run.starts}
    waiting = {call.host for call in run.trace.calls if call.name == "start" and call.end is None}
    for (leader, _), appends in run.appends_by_leader.items():
        if leader not in waiting:  # a call that has not returned may have made the entry
            yield from _not_started(appends, started)


def _not_started(appends: list[Append], started: set[tuple[str, int, int]]) -> Iterator[Clue]:
    """Finds the `appends` with an entry of the leader's term whose (leader, term, index) is not among `started`."""
    for append in appends:
        if not append.own_from:
            continue
        leader = append.message.source
        own_indices = range(append.own_from, append.last + 1)
        if unknown := [index for index in own_indices if (leader, append.term, index) not in started]:
            yield Clue(
                f"leader {leader} of term {append.term} sent a new entry at index {unknown[0]} at "
                f"{seconds(append.message.sent)}, but start() had never returned that index",
                (append.message.order,),
                (leader, append.message.target),
            )
