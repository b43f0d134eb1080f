"""Clues about restarted servers: the state that they lost, and the saves that they skipped or did not wait for."""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.text import seconds
from tester.judge.applied_commands import IN_ORDER
from tester.judge.trace.raft_run import Incarnation, RaftRun
from tester.judge.trace.run_elements import Note
from tester.report.clues.clue import Clue, JudgedRun, about

__all__ = ["applied_too_early", "first_command_after_restart", "forgot_what_it_had_applied"]


def forgot_what_it_had_applied(run: JudgedRun) -> Iterator[Clue]:
    """Finds a server that votes, campaigns or refuses entries as if its log ended before its last applied index."""
    for vote in run.votes:
        server, order = vote.message.source, vote.message.order
        had = run.highest_applied(server, order)
        if vote.last_index < had:
            yield Clue(
                f"server {server} started an election at {seconds(vote.message.sent)} with a log that ends with "
                f"index {vote.last_index}, though it had applied index "
                f"{had}{_restart(run, server, order)}",
                (order,),
            )
        if not vote.granted or vote.reply is None:
            continue
        voter, order = vote.reply.source, vote.reply.order
        had = run.highest_applied(voter, order)
        if vote.last_index < had:
            yield Clue(
                f"server {voter} voted at {seconds(vote.reply.sent)} for server {vote.message.source}, whose log ends "
                f"with index {vote.last_index}, though it had applied index {had} itself"
                f"{_restart(run, voter, order)}",
                (order,),
            )
    for append in run.appends:
        reply = append.reply
        if append.is_snapshot or reply is None or append.accepted or append.reply_term != append.term:
            continue
        had = run.highest_applied(reply.source, reply.order)
        if 0 < append.first <= had:
            why = _restart(run, reply.source, reply.order)
            if run.has_snapshot(reply.source, reply.order):
                why = " and saved a snapshot"
            yield Clue(
                f"server {reply.source} refused at {seconds(reply.sent)} what follows index {append.first - 1}, though "
                f"it had applied index {had}{why}",
                (reply.order,),
            )


def _restart(run: RaftRun, server: str, order: int) -> str:
    """Returns a phrase about the last restart of `server` before event `order`.

    Returns "" unless the server had applied its highest index before that restart.
    """
    incarnation = run.incarnation_at(server, order)
    if incarnation is None or run.highest_applied(server, incarnation.order) < run.highest_applied(server, order):
        return ""
    saves = _last_saves(run, server, incarnation)
    return f" before its restart at {seconds(incarnation.start)}{saves and f'; {saves}'}"


def _last_saves(run: RaftRun, server: str, incarnation: Incarnation) -> str:
    """Describes anything unusual about the saves of `server` before `incarnation` began. Returns "" otherwise."""
    saves, ended = run.saves_before(incarnation)
    durable = [note for note in saves if note.value in ended]
    short = _short_under_way(saves, ended)
    if short:
        return short
    if saves and saves[-1].value not in ended:
        return f"its save of {seconds(saves[-1].at)} was still under way when it crashed"
    sizes = [note.state_size for note in durable]
    if sizes and 2 * sizes[-1] < max(sizes) and durable[-1].snapshot_size < 0:
        return f"the last state that it had saved has {sizes[-1]} bytes, an earlier one {max(sizes)}"
    starts = [(call, index) for call, index, _ in run.starts if call.host == server and call.order < incarnation.order]
    if starts:
        call, index = starts[-1]
        after = [note for note in saves if note.order > call.order]
        before = [note for note in saves if note.order < call.order]
        started = f"the start of index {index} at {seconds(call.start)}"
        if not after:
            return f"it saved nothing after {started}"
        if before and after[-1].state_size <= before[-1].state_size:
            return f"its last save after {started} is no longer than the one before that"
    return ""


def _short_under_way(saves: list[Note], ended: set[int]) -> str:
    """Describes a suspiciously small save that was pending at a crash. Returns "" if there is none.

    A save is suspicious if it is less than half the size of the largest one.
    """
    pending = [note.state_size for note in saves if note.value not in ended]
    largest = max((note.state_size for note in saves), default=0)
    if pending and 2 * min(pending) < largest:
        return (
            f"one of the saves that were under way when it crashed has {min(pending)} bytes of Raft state, others up "
            f"to {largest}: each save replaces all of the state, and any of them may be the last that survives"
        )
    return ""


@about(IN_ORDER)
def first_command_after_restart(run: JudgedRun) -> Iterator[Clue]:
    """If a server's first command after a restart came out of order, describes the snapshot that the server had."""
    server, first, expected = run.host, run.index, int(run.facts["expected"] or 0)
    incarnation = run.incarnation_at(server, run.trace.events)
    if incarnation is None or incarnation.number == 1:
        return
    if (
        len([note for note in run.applied.get(server, []) if note.kind == "apply" and note.order > incarnation.order])
        > 1
    ):
        return
    began = (
        f"index {first} is the first that server {server} applied since its restart at {seconds(incarnation.start)}; "
    )
    lost = [note for note in run.applied.get(server, []) if note.kind == "snapshot" and note.value == first - 1]
    shrunk = run.shrunk_without_snapshot(server)
    if lost and lost[0].order < incarnation.order and expected < first:
        began += f"before that it had taken a snapshot of index {first - 1}, at {seconds(lost[0].at)}"
    elif expected > 1:
        began += f"its service has a snapshot of index {expected - 1}"
    elif shrunk is not None:
        began += f"at {seconds(shrunk.at)} it saved less than half as much Raft state as before, without a snapshot"
    else:
        began += "its service has no snapshot, so it needs all commands again, from index 1 on"
    yield Clue(began, (incarnation.order,))


def applied_too_early(run: JudgedRun) -> Iterator[Clue]:
    """Finds a restarted follower that applied an entry before any leader had announced it as committed."""
    known: dict[str, int] = {}
    events: list[tuple[int, str, int, int, bool]] = []
    for append in run.appends:
        events.append((append.message.order, append.message.source, append.commit, append.message.sent, False))
        events += [(order, append.message.target, append.commit, 0, False) for order in append.message.arrival_orders]
    for server, notes in run.applied.items():
        events += [(note.order, server, note.value, note.at, True) for note in notes]
    for order, server, index, at, is_applied in sorted(events):
        incarnation = run.incarnation_at(server, order) if is_applied and index > known.get(server, 0) else None
        has_led = incarnation and any(
            append.message.source == server and incarnation.order < append.message.order < order
            for append in run.appends
        )
        if incarnation is not None and incarnation.number > 1 and len(run.servers) > 1 and not has_led:
            yield Clue(
                f"server {server} applied index {index} at {seconds(at)}, after its restart at "
                f"{seconds(incarnation.start)} and before any AppendEntries had told it that this index is committed",
                (incarnation.order, order),
            )
        known[server] = max(known.get(server, 0), index)
