"""Tells a failure in which nothing happened: one round of the attempts that get nowhere, and how often it repeats.

There are three forms: elections without a lasting leader, RPCs that always end in the same way or never, and silence.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from labrpc.base.code_rules import NO_DEADLOCK
from labrpc.base.host_names import group_of, host_title, is_clerk
from tester.base.text import seconds
from tester.report.story.draft import Draft
from tester.report.story.events import Kind, StoryEvent
from tester.report.story.labels import Detail, label
from tester.report.story.wording import LATE_NS
from tester.report.topics import NO_LEADER
from tester.trace.message_text import kind_of
from tester.trace.payload_decoding import err_of
from tester.trace.raft_exchanges import Append, Vote, exchange_of
from tester.trace.run_elements import RAFT, Message, RoleSpan

_SECOND = 1_000_000_000
_FEWEST_ROUNDS = 3
_SMALL_CLUSTER = 3
_MOST_CANDIDATES, _MOST_FOLLOWERS, _MOST_SERIES = 2, 2, 3


def add_futile_attempts(draft: Draft) -> None:
    if draft.verdict.breaks(NO_DEADLOCK) and draft.run.host:
        _add_unanswered(draft, draft.run.host)
        return
    if draft.run.is_above_raft:
        _add_waiting_clerks(draft)
        return
    leader = _lasting_leader(draft)
    if leader is None:
        _add_elections(draft)
    else:
        _add_replication(draft, leader)


def _add_replication(draft: Draft, leader: RoleSpan) -> None:
    requests = [sent for sent in draft.requests if sent.source == leader.lane and sent.order >= leader.order]
    for follower in _followers_concerned(draft, leader.lane):
        own = [request for request in requests if request.target == follower]
        _add_series(draft, own)
        _add_silence(draft, leader.lane, f"sends {host_title(follower)} nothing", own, leader.start)


def _followers_concerned(draft: Draft, leader: str) -> list[str]:
    """Returns the followers that the test is waiting for. If there is none, any follower stands in."""
    if (follower := draft.verdict.facts.get("follower")) is not None:
        return [str(follower)]
    told = (host for event in draft.events for host in event.hosts)
    followers = [host for host in dict.fromkeys((*draft.verdict.hosts, *told, *draft.trace.servers)) if host != leader]
    followers = [host for host in followers if _is_reachable(draft, host)]
    applied = {progress.lane: progress.applied_index for progress in draft.trace.progress}
    behind = [host for host in followers if applied.get(host, 0) < draft.run.index]
    return behind[:_MOST_FOLLOWERS] or followers[:1]


def _is_reachable(draft: Draft, server: str) -> bool:
    lasting = (band for band in draft.trace.bands if band.end_order is None)
    is_up = draft.run.incarnation_at(server, draft.last) is not None
    return is_up and not any(band.blocks_host(server) for band in lasting)


def _is_numbered(draft: Draft, request: Message) -> bool:
    """Whether a call of the code section handles or sends `request`, or its reply."""
    return any(arrow.call for arrow in draft.arrows_of(request))


def _repeat(draft: Draft, text: str, host: str = "") -> None:
    draft.add(StoryEvent(Kind.REPEAT, draft.trace.end, draft.last, host, text))


# ------------------------------------------------------------------ elections


def _lasting_leader(draft: Draft) -> RoleSpan | None:
    """Returns the newest leader, if it has been the leader for the run's last second and nobody has challenged it."""
    end = draft.trace.end
    leader = max(_leaderships(draft), key=lambda span: span.term or 0, default=None)
    if leader is None or draft.verdict.breaks(*NO_LEADER) or leader.start > end - _SECOND or leader.end < end:
        return None
    return None if _is_challenged(draft, leader.term or 0) else leader


def _leaderships(draft: Draft) -> list[RoleSpan]:
    return [span for span in draft.trace.roles if span.role == "L"]


def _is_challenged(draft: Draft, term: int) -> bool:
    """Whether a vote request of a newer term has reached anybody near the end of the run."""
    recent = (vote for vote in draft.run.votes if vote.message.sent > draft.trace.end - 2 * _SECOND)
    return any(vote.term > term and vote.message.arrivals for vote in recent)


def _add_elections(draft: Draft) -> None:
    """Adds one of the last elections, and counts those since the last leader that lasted."""
    since = max((span.start for span in _leaderships(draft) if span.last_append - span.start > _SECOND), default=0)
    votes = [vote for vote in draft.run.votes if vote.message.sent > since]
    if not votes:
        _repeat(draft, f"no server asks for votes after {seconds(since)}" if since else "no server asks for votes")
        return
    heard = [vote for vote in votes if vote.message.arrivals] or votes
    _add_ballots(draft, _one_election(draft, heard), votes)
    _count_elections(draft, votes)


def _one_election(draft: Draft, votes: Sequence[Vote]) -> list[Vote]:
    """Returns those of `votes` that belong to the latest election which the story mentions, or else to a recent one."""
    terms = list(dict.fromkeys(vote.term for vote in votes))
    told = [vote.term for vote in votes if draft.arrows_of(vote.message)]
    # The run may have ended in the middle of the last election, so the one before it is better.
    term = max(told, default=terms[-2:][0])
    return [vote for vote in votes if vote.term == term]


def _count_elections(draft: Draft, votes: Sequence[Vote]) -> None:
    terms = {vote.term for vote in votes}
    last_request = votes[-1].message
    if len(terms) >= _FEWEST_ROUNDS:
        won = terms.intersection(span.term for span in _leaderships(draft))
        outcome = f"a server acts as leader in {len(won)} of them" if won else "no server acts as their leader"
        _repeat(draft, f"vote requests in {len(terms)} terms since {seconds(votes[0].message.sent)}; {outcome}")
    elif draft.trace.end - last_request.sent > _SECOND:
        _repeat(draft, f"no server asks for votes after {seconds(last_request.sent)}")


def _add_ballots(draft: Draft, heard: Sequence[Vote], votes: Sequence[Vote]) -> None:
    """Adds the first request to each voter from two candidates in `heard`, which are all of one term.

    Those that the story already mentions are preferred. In a large cluster, the rival's many refusals are left out.
    """
    told = [vote for vote in heard if draft.arrows_of(vote.message)]
    told.sort(key=lambda vote: not _is_numbered(draft, vote.message))
    candidates = list(dict.fromkeys(vote.message.source for vote in (*told, *heard)))[:_MOST_CANDIDATES]
    first: dict[tuple[str, str], Vote] = {}
    for vote in (*heard, *votes):  # a request that was lost counts only if no other one reached that voter
        if vote.term == heard[0].term and vote.message.source in candidates:
            first.setdefault((vote.message.source, vote.message.target), vote)
    is_small = len(draft.trace.servers) <= _SMALL_CLUSTER
    for hosts, vote in first.items():
        if is_small or vote.granted or candidates[0] in hosts:
            draft.add_exchange(vote.message, is_decisive=True)


# ------------------------------------------------------------------ repeated RPCs, and silence


def _add_waiting_clerks(draft: Draft) -> None:
    """Adds the attempts of the operation that has not returned. The verdict's own clerk is preferred."""
    waiting = [call for call in draft.trace.calls if call.end is None and is_clerk(call.host)]
    waiting = [call for call in waiting if not any(draft.run.notes(call.host, "crash"))]
    named = [call for call in waiting if call.host in draft.verdict.hosts or call.order in draft.verdict.events]
    for call in (named or waiting)[:1]:
        attempts = draft.attempts(call)
        _add_series(draft, _answered_by_leaders(draft, attempts) if draft.is_concise else attempts)
        _add_silence(draft, call.host, "sends no request", attempts, call.start)


def _answered_by_leaders(draft: Draft, requests: list[Message]) -> list[Message]:
    """Leaves out the search for the leaders of those groups in which one still answers."""
    replies = ((request, draft.reply_to(request)) for request in requests)
    answered = {request.number for request, reply in replies if reply and err_of(reply.body) != "WRONG_LEADER"}
    groups = {group_of(request.target) for request in requests[len(requests) // 2 :] if request.number in answered}
    return [request for request in requests if request.number in answered or group_of(request.target) not in groups]


def _add_unanswered(draft: Draft, host: str) -> None:
    """Adds the last thing that a deadlocked host applied, and an RPC from it and one to it that never end."""
    for note in draft.run.applied.get(host, [])[-1:]:
        draft.add_event(note.order)
    unanswered = _unanswered_since_the_start_of(draft, host)
    sent = [request for request in unanswered if request.source == host]
    received = [request for request in unanswered if request.target == host]
    for request in (*sent[-1:], *received[:1]):
        draft.add_exchange(request)
    if received:
        count = "1 request" if len(received) == 1 else f"{len(received)} requests"
        _repeat(draft, f"{host_title(host)} leaves {count} unanswered")


def _unanswered_since_the_start_of(draft: Draft, host: str) -> list[Message]:
    start = max((note.order for note in draft.run.notes(host, "boot")), default=0)
    arrived = (request for request in draft.requests if request.arrivals and request.order > start)
    return [request for request in arrived if draft.reply_to(request) is None]


def _add_series(draft: Draft, requests: Sequence[Message]) -> None:
    """Adds one request of each kind that is still repeated when the run ends, and says how often."""
    settled = [request for request in requests if _is_settled(draft, request)] or requests
    lasting = _lasting_series(draft, settled)
    if not lasting:
        for request in settled[-1:]:
            draft.add_exchange(request, is_decisive=True)
        return
    for same in lasting[-_MOST_SERIES:]:
        _add_one_of(draft, same)
    count, first = sum(map(len, lasting)), min(same[0].sent for same in lasting)
    targets = {same[0].target for same in lasting}
    receiver = f" to {host_title(lasting[0][0].target)}" if len(targets) == 1 else ""
    _repeat(draft, f"{host_title(settled[0].source)} sends {count} such requests{receiver} from {seconds(first)} on")


def _lasting_series(draft: Draft, requests: Sequence[Message]) -> list[list[Message]]:
    """Groups `requests` by their fate. Returns the groups that go on until the run ends, ordered by their ends."""
    series: dict[tuple[object, ...], list[Message]] = {}
    for request in requests:
        series.setdefault(_fate(draft, request), []).append(request)
    lasting = (same for same in series.values() if len(same) >= _FEWEST_ROUNDS and _lasts(same, requests))
    return sorted(lasting, key=lambda same: same[-1].order)


def _is_settled(draft: Draft, request: Message) -> bool:
    """The last requests may still be on their way, and would then seem to have a new outcome."""
    is_old = request.sent < draft.trace.end - LATE_NS
    return is_old or request.dropped is not None or draft.reply_to(request) is not None


def _lasts(same: Sequence[Message], requests: Sequence[Message]) -> bool:
    """Whether the series `same` goes on in the last quarter of all `requests`."""
    return same[-1].order >= requests[len(requests) * 3 // 4].order


def _fate(draft: Draft, request: Message) -> tuple[object, ...]:
    """Returns what two rounds of one futile attempt have in common: the receiver, the kind, and the outcome."""
    reply = draft.reply_to(request)
    if reply is None:
        return request.target, kind_of(request, None), bool(request.arrivals)
    exchange = exchange_of(request, reply)
    outcome = exchange.accepted if isinstance(exchange, Append) else err_of(reply.body)
    return request.target, request.method, kind_of(request, None), outcome


def _add_one_of(draft: Draft, same: Sequence[Message]) -> None:
    """Tells the series `same` by one request, or by two if they differ, as when a leader steps back in the log."""
    shown = _without_repetitions(draft, same) or [same[-1]]
    place = same.index(shown[0])
    if place and shown[0].service == RAFT and _differ((same[place - 1], shown[0])):
        shown.append(same[place - 1])
    for request in shown:
        draft.add_exchange(request, is_decisive=True)


def _without_repetitions(draft: Draft, same: Sequence[Message]) -> list[Message]:
    """Removes the series `same` from the story, except for its numbered requests or its first. Returns what stays."""
    told = [request for request in same if draft.arrows_of(request)]
    kept = [request for request in told if _is_numbered(draft, request)] or told[:1]
    for request in told:
        if request not in kept:
            for arrow in draft.arrows_of(request):
                draft.remove(arrow)
    return kept


def _differ(requests: Iterable[Message]) -> bool:
    return len({label(request, None, Detail(log=True)) for request in requests}) > 1


def _add_silence(draft: Draft, host: str, text: str, requests: Sequence[Message], since: int) -> None:
    last = requests[-1].sent if requests else since
    if draft.trace.end - last > _SECOND:
        _repeat(draft, f"{host_title(host)} {text} after {seconds(last)}")
