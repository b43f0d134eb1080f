"""Clues about restarted servers: the state that they lost, and the saves that they skipped or did not wait for."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from labrpc.base.code_rules import THREADS_SURVIVE
from tester.base.text import seconds
from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.clues.replies import is_refused
from tester.report.topics import DIVERGED, STALLED
from tester.trace.raft_run import Incarnation, RaftRun
from tester.trace.run_elements import Call, Note
from tester.trace.snapshot_sources import SnapshotSource

_HAD_DONE = {
    SnapshotSource.LEADER: "installed the leader's snapshot",
    SnapshotSource.DISK: "loaded its saved snapshot",
    SnapshotSource.UNKNOWN: "given its service a snapshot",
}


@explains(UP_TO_DATE, OFFERS_ITS_LOG, KEEPS_ITS_LOG, *DIVERGED)
def forgot_what_it_had_applied(run: Case) -> Iterator[Clue]:
    """Finds a server that votes or campaigns as if its log ended before its last applied index."""
    for vote in run.votes:
        server, order = vote.message.source, vote.message.order
        had = run.highest_applied(server, order)
        if vote.last_index < had:
            restart, events = _restart(run, server, order)
            yield Clue(
                f"server {server} asked for a vote at {seconds(vote.message.sent)} with last_log_index "
                f"{vote.last_index}, though the server had applied index {had}{restart}",
                (order, *events),
                (server, vote.message.target),
            )
        if not vote.granted or vote.reply is None:
            continue
        voter, order = vote.reply.source, vote.reply.order
        had = run.highest_applied(voter, order)
        if vote.last_index < had:
            restart, events = _restart(run, voter, order)
            yield Clue(
                f"server {voter} voted at {seconds(vote.reply.sent)} for server {vote.message.source}, which had sent "
                f"last_log_index {vote.last_index}, though the voter had applied index {had}{restart}",
                (order, *events),
                (voter, server),
            )


@explains(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, *DIVERGED, *STALLED)
def refused_what_it_had_applied(run: Case) -> Iterator[Clue]:
    """Finds a server that refuses entries as if its log ended before its last applied index.

    A server may refuse what begins before its snapshot. That matters only if it accepts nothing from then on.
    """
    accepted_at = _last_acceptances(run)
    for append in run.appends:
        reply = append.reply
        if reply is None or append.is_snapshot or not is_refused(append):
            continue
        had = run.highest_applied(reply.source, reply.order)
        if not 0 < append.first <= had:
            continue
        if not run.has_snapshot(reply.source, reply.order):
            why, events = _restart(run, reply.source, reply.order)
        elif run.verdict.breaks(*STALLED) and accepted_at.get(reply.source, 0) < reply.order:
            why, events = " and saved a snapshot", []
        else:
            continue
        yield Clue(
            f"server {reply.source} rejected a request with prev_log_index {append.first - 1} at "
            f"{seconds(reply.sent)}, though it had applied index {had}{why}",
            (reply.order, *events),
            (reply.source, reply.target),
        )


def _last_acceptances(run: RaftRun) -> dict[str, int]:
    """Maps each server to the event in which it answered the latest of the requests that it has accepted."""
    return {rpc.reply.source: rpc.reply.order for rpc in run.appends if rpc.reply is not None and rpc.accepted}


def _restart(run: RaftRun, server: str, order: int) -> tuple[str, list[int]]:
    """Returns a phrase about the last restart of `server` before event `order`, and the events that it names.

    The phrase is "" unless the server had applied its highest index before that restart.
    """
    incarnation = run.incarnation_at(server, order)
    if incarnation is None or run.highest_applied(server, incarnation.order) < run.highest_applied(server, order):
        return "", []
    saves, events = _last_saves(run, server, incarnation)
    text = f" before its restart at {seconds(incarnation.start)}"
    if saves:
        text += f"; {saves}"
    return text, [*events, incarnation.order]


def _last_saves(run: RaftRun, server: str, incarnation: Incarnation) -> tuple[str, list[int]]:
    """Describes anything unusual about the saves of `server` before `incarnation` began, and lists those events."""
    saves, ended = run.saves_before(incarnation)
    durable = [note for note in saves if note.value <= max(ended, default=-1)]  # a save completes all earlier ones
    if pending := saves[len(durable) :]:
        return _under_way(saves, pending)
    if saves:
        last = saves[-1]
        largest = max(note.state_size for note in saves)
        if 2 * last.state_size < largest and not last.has_snapshot:  # a snapshot would explain the smaller state
            text = f"the last state that it had saved has {last.state_size} bytes, an earlier one {largest}"
            return text, [last.order]
    start = _last_start(run, server, incarnation)
    return _unsaved_entry(saves, *start) if start else ("", [])


def _last_start(run: RaftRun, server: str, incarnation: Incarnation) -> tuple[Call, int] | None:
    """Returns the last call of `start` that `server` accepted in the incarnation before this one, and its index."""
    booted = max((note.order for note in run.notes(server, "boot") if note.order < incarnation.order), default=0)
    for call, index, _ in reversed(run.starts):
        if call.host == server and booted < call.order < incarnation.order:
            return call, index
    return None


def _unsaved_entry(saves: list[Note], start: Call, index: int) -> tuple[str, list[int]]:
    """Describes a sign that the `saves` lack the entry that `start` appended. The phrase is "" if there is none."""
    after = [note for note in saves if note.order > start.order]
    before = [note for note in saves if note.order < start.order]
    started = f"the call of start() at {seconds(start.start)}, which returned index {index}"
    if not after:
        return f"it saved nothing after {started}", [start.order]
    if before and after[-1].state_size <= before[-1].state_size:
        return f"its saved state did not grow after {started}", [after[-1].order, start.order]
    return "", []


def _under_way(saves: list[Note], pending: list[Note]) -> tuple[str, list[int]]:
    """Describes one of the saves that were pending at a crash: one of under half the largest size, or else the last."""
    shortest = min(pending, key=lambda note: note.state_size)
    largest = max(note.state_size for note in saves)
    if 2 * shortest.state_size < largest:
        return (
            f"one of the saves that were under way when it stopped has {shortest.state_size} bytes of Raft state, "
            f"others up to {largest}: each save replaces all of the state, and any of them may be the last that "
            "survives"
        ), [shortest.order]
    last = pending[-1]
    return f"the save that it began at {seconds(last.at)} was still under way when it stopped", [last.order]


@explains(IN_ORDER)
def first_command_after_restart(run: Case) -> Iterator[Clue]:
    """If a server's first command after a restart came out of order, describes the snapshot that the server had."""
    server, first, expected = run.host, run.index, int(run.facts["expected"] or 0)
    incarnation = run.incarnation_at(server, run.trace.events)
    if incarnation is None or incarnation.number == 1:
        return
    if [note.value for note in run.notes(server, "apply") if note.order > incarnation.order] != [first]:
        return
    began = f"index {first} is the first that server {server} applied since its restart at {seconds(incarnation.start)}"
    why, events = _snapshot_at_restart(run, incarnation, expected)
    yield Clue(f"{began}; {why}", (incarnation.order, *events), (server,))


def _snapshot_at_restart(run: Case, incarnation: Incarnation, expected: int) -> tuple[str, list[int]]:
    """Returns a clause on why the service of `incarnation` expects the index `expected`, and the clause's events."""
    snapshots = (note for note in run.notes(run.host, "snapshot") if note.order < incarnation.order)
    lost = next((note for note in snapshots if note.value == run.index - 1), None)
    if lost is not None and expected < run.index:
        did = _HAD_DONE[lost.snapshot_source]
        return f"before the restart it had {did} (index {lost.value}), at {seconds(lost.at)}", [lost.order]
    if any(note.order > incarnation.order for note in run.notes(run.host, "snapshot")):
        return f"its service has a snapshot of index {expected - 1}, so it needs index {expected} next", []
    if expected > 1:  # only the service knows the index of the snapshot with which it has started
        return "it had restarted with a saved snapshot", []
    if (shrunk := run.shrunk_without_snapshot(run.host)) is not None:
        what = "it saved less than half as much Raft state as before, without a snapshot"
        return f"at {seconds(shrunk.at)} {what}", [shrunk.order]
    return "its service has no snapshot, so it needs all commands again, from index 1 on", []


@explains(ON_A_MAJORITY, OWN_TERM, SAME_COMMAND, THREADS_SURVIVE)
def applied_too_early(run: Case) -> Iterator[Clue]:
    """Finds a restarted follower that applied an entry before any leader had announced it as committed."""
    if len(run.servers) <= 1:  # a single server commits without any message
        return
    known: dict[str, int] = {}
    for sign in _signs_of_commits(run):
        is_untold = sign.is_applied and sign.log_index > known.get(sign.server, 0)
        is_of_the_verdict = run.index in (0, sign.log_index)
        if is_untold and is_of_the_verdict and (restart := _restart_as_follower(run, sign.server, sign.order)):
            yield Clue(
                f"server {sign.server} applied index {sign.log_index} at {seconds(sign.at)}, after its restart at "
                f"{seconds(restart.start)} and before any AppendEntries had told it that this index is committed",
                (restart.order, sign.order),
                (sign.server,),
            )
        known[sign.server] = max(known.get(sign.server, 0), sign.log_index)


class _CommitSign(NamedTuple):
    """At event `order`, `server` applied `log_index`, or else sent or received it as the leader's commit index."""

    order: int
    server: str
    log_index: int
    at: int
    is_applied: bool = False


def _signs_of_commits(run: RaftRun) -> list[_CommitSign]:
    signs = []
    for append in run.appends:
        message = append.message
        signs.append(_CommitSign(message.order, message.source, append.commit, message.sent))
        for order, at in zip(message.arrival_orders, message.arrivals, strict=True):
            signs.append(_CommitSign(order, message.target, append.commit, at))
    for server, notes in run.applied.items():
        signs += [_CommitSign(note.order, server, note.value, note.at, is_applied=True) for note in notes]
    return sorted(signs)


def _restart_as_follower(run: RaftRun, server: str, order: int) -> Incarnation | None:
    """Returns the incarnation of `server` at event `order`, if it is a restarted one that had not led by then."""
    incarnation = run.incarnation_at(server, order)
    if incarnation is None or incarnation.number <= 1:
        return None
    sent = (append.message for append in run.appends if append.message.source == server)
    has_led = any(incarnation.order < message.order < order for message in sent)
    return None if has_led else incarnation
