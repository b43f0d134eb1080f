"""Clues about elections that nobody wins, or that should not take place."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from itertools import pairwise
from typing import NamedTuple

from labrpc.base.code_rules import RPC_UNDER_LOCK
from tester.base.text import listed, seconds
from tester.judge.clerk_rules import JUSTIFIED_MAYBE
from tester.judge.election_timers import TIMER_RESET
from tester.judge.graded_rules import QUIET_RESTART, STEADY_TERM
from tester.judge.progress import APPLIED_IN_TIME
from tester.report.case import Case
from tester.report.clues.clue import Clue, explains
from tester.report.topics import NO_LEADER, RIGHT_RESULT, STALLED
from tester.trace.raft_exchanges import INSTALL, Append, Vote
from tester.trace.raft_run import Incarnation, MessageArrival
from tester.trace.run_elements import Message

_LATE_NS = 150_000_000
_PATIENT_NS = 60_000_000
"""Every candidate can be assumed to wait at least this long for an answer."""
_TOGETHER_NS = 3_000_000
_OFTEN = 4
_LONG_AFTER_NS = 1_000_000_000


class _Victory(NamedTuple):
    """`server` had a majority of votes for `term` at `at` ns, as event `order`. `heartbeat` is its first, if any."""

    server: str
    term: int
    at: int
    order: int
    heartbeat: Message | None


@explains(STEADY_TERM, *NO_LEADER, *STALLED)
def late_first_heartbeat(run: Case) -> Iterator[Clue]:
    """Finds a server that won an election, but did not send a heartbeat at once."""
    victories = list(_victories(run))
    late = [victory for victory in victories if _silent_until(run, victory) - victory.at > _LATE_NS]
    if 2 * len(late) < len(victories):  # most leaders did announce themselves in time
        return
    for server, term, at, order, heartbeat in late:
        if heartbeat is None:
            then = "sent no heartbeat in that term"
            events: tuple[int, ...] = (order,)
        else:
            then = f"sent its first heartbeat only at {seconds(heartbeat.sent)}"
            events = order, heartbeat.order
        yield Clue(
            f"server {server} had received the votes of a majority for term {term} at {seconds(at)}, and {then} "
            "(Fig. 2: with these votes a candidate becomes the leader, and then sends heartbeats at once)",
            events,
            (server,),
        )


def _victories(run: Case) -> Iterator[_Victory]:
    needed = run.majority - 1  # a candidate votes for itself
    for (server, term), by_voter in _prompt_votes(run).items():
        if len(by_voter) < needed:
            continue
        deciding = sorted(by_voter.values(), key=lambda arrival: (arrival.at, arrival.order))[needed - 1]
        appends = run.appends_by_leader.get((server, term))
        yield _Victory(server, term, deciding.at, deciding.order, appends[0].message if appends else None)


def _prompt_votes(run: Case) -> dict[tuple[str, int], dict[str, MessageArrival]]:
    """Maps (candidate, term) to each voter's first vote that came in that term, and soon enough to be counted."""
    votes: dict[tuple[str, int], dict[str, MessageArrival]] = defaultdict(dict)
    for vote in run.votes:
        reply = vote.reply
        if not vote.granted or reply is None or not reply.arrivals:
            continue
        arrival = MessageArrival(reply.arrival_orders[0], reply.arrivals[0], reply)
        if reply.receiver_term == vote.term and arrival.at - vote.message.sent < _PATIENT_NS:
            votes[reply.target, vote.term].setdefault(reply.source, arrival)
    return votes


def _silent_until(run: Case, victory: _Victory) -> int:
    """Returns the time at which the winner sent its first heartbeat, stopped, or left its term, whichever was first."""
    incarnation = run.incarnation_at(victory.server, victory.order)
    return min(
        victory.heartbeat.sent if victory.heartbeat else run.trace.end,
        incarnation.end if incarnation else run.trace.end,
        run.time_in_term(victory.server, victory.term),
    )


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def not_asked(run: Case) -> Iterator[Clue]:
    """Finds a candidate that does not ask every peer for a vote."""
    missed: dict[tuple[str, str], list[_Election]] = defaultdict(list)
    for election in _lasting_elections(run):
        candidate = election.first.message.source
        for peer in run.servers:
            if peer != candidate and peer not in election.asked:
                missed[candidate, peer].append(election)
    for (candidate, peer), elections in missed.items():
        if len(elections) >= 2:
            yield _elections_without(run, candidate, peer, elections)


class _Election(NamedTuple):
    """A candidate's `first` request for a vote in a term, and all servers that it `asked` in that term."""

    first: Vote
    asked: set[str]


def _lasting_elections(run: Case) -> Iterator[_Election]:
    """Yields the elections in which the candidate had both the time and the need to ask every peer."""
    requests: dict[tuple[str, int], list[Vote]] = defaultdict(list)
    for vote in run.votes:
        requests[vote.message.source, vote.term].append(vote)
    for (server, term), votes in requests.items():
        first = votes[0]
        was_cut_short = run.time_in_term(server, term) - first.message.sent < _LATE_NS
        was_won = (server, term) in run.appends_by_leader
        if not was_cut_short and not was_won:
            yield _Election(first, {vote.message.target for vote in votes})


def _elections_without(run: Case, server: str, peer: str, elections: list[_Election]) -> Clue:
    """Describes the `elections` in which the candidate `server` did not ask `peer`."""
    last = elections[-1].first
    asked = f"server {server} asked for votes in {len(elections)} terms"
    when = f"most recently in term {last.term} at {seconds(last.message.sent)}"
    orders = [last.message.order]
    most_asked = max(len(election.asked) for election in elections)
    if 2 * most_asked < len(run.servers):  # it leaves out many peers, so naming one would mislead
        others = f"{most_asked} of the {len(run.servers) - 1} other servers"
        return Clue(f"{asked} without asking more than {others}, {when}", tuple(orders), (server, peer))
    text = f"{asked} without asking server {peer}, {when}"
    # A candidate with one thread for each peer cannot ask again while that thread waits for an earlier reply.
    waiting = run.unanswered(server, peer, last.message.order)
    if waiting is not None and last.message.sent - waiting > _LATE_NS:
        text += f"; the request that server {server} sent to server {peer} at {seconds(waiting)} was still unanswered"
        orders += [sent.order for sent in run.sent_by(server) if sent.sent == waiting and sent.target == peer][-1:]
    return Clue(text, tuple(orders), (server, peer))


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def silent_candidates(run: Case) -> Iterator[Clue]:
    """Finds a server that keeps saving its state but sends no requests."""
    if run.facts.get("overdue"):
        for server in run.verdict.hosts:
            requests = [message for message in run.sent_by(server) if not message.reply_to]
            yield from _saves_in_silence(run, server, requests[-1] if requests else None)


def _saves_in_silence(run: Case, server: str, last_request: Message | None) -> Iterator[Clue]:
    silent_since = last_request.order if last_request else -1
    if any(arrival.order > silent_since for arrival in run.arrivals_at(server)):
        return  # a message, and not an election of its own, may have made it save
    saves = [note for note in run.notes(server, "save") if note.order > silent_since]
    if len(saves) < _OFTEN:
        return
    since = "at all"
    orders = [saves[0].order, saves[-1].order]
    if last_request:
        since = f"since {seconds(last_request.sent)}"
        orders.append(last_request.order)
    yield Clue(
        f"server {server} has sent no request {since}, but has saved its state {len(saves)} times; a server "
        "that starts an election must also request votes",
        tuple(orders),
        (server,),
    )


@explains(TIMER_RESET)
def heard_only_snapshots(run: Case) -> Iterator[Clue]:
    """Finds a server that started an election too soon, after it had received only snapshots from its leader."""
    server = run.host
    leader = run.facts.get("leader")
    came = [arrival for arrival in run.arrivals_at(server) if arrival.message.source == leader]
    recent = [arrival for arrival in came if run.trace.end - arrival.at < _LATE_NS and not arrival.message.reply_to]
    if recent and all(arrival.message.method == INSTALL for arrival in recent):
        yield Clue(
            f"in the last {_LATE_NS // 1_000_000} ms server {server} had received only snapshots from leader "
            f"{leader}; InstallSnapshot must also reset the election timer",
            (recent[-1].order,),
            (server,),
        )


@explains(*NO_LEADER, *STALLED, of_an_election=True)
def refused_without_reason(run: Case) -> Iterator[Clue]:
    """Finds a server that refused a vote without reason.

    It had not voted in that term, and the candidate's log was at least as up to date as its own.
    """
    if not run.trace.is_whole:  # the voter's earlier vote may be among the events that are left out
        return
    # A candidate has voted for itself, and so has a leader.
    has_voted = {(vote.message.source, vote.term) for vote in run.votes} | run.grants() | set(run.appends_by_leader)
    for vote in run.votes:
        reply = vote.reply
        if reply is None or vote.granted or vote.reply_term != vote.term:
            continue
        if (reply.source, vote.term) in has_voted or _may_have_a_newer_log(run, vote, reply):
            continue
        yield Clue(
            f"server {reply.source} refused to vote for server {vote.message.source} in term {vote.term} at "
            f"{seconds(reply.sent)}, though no message shows that the voter had already voted in that term, or that "
            f"its log was more up to date{_latest_vote(run, reply)}",
            (reply.order,),
            (reply.source, vote.message.source),
        )


def _may_have_a_newer_log(run: Case, vote: Vote, refusal: Message) -> bool:
    """Whether the sender of `refusal` may have had a more up-to-date log than `vote` offered (§5.4.1)."""
    voter = refusal.source
    has_led = any(leader == voter for leader, _ in run.appends_by_leader)
    if has_led and not run.knows_all_starts:  # it may have entries that it has sent to nobody
        return True
    logs = (log for log in run.trace.progress if log.lane == voter)
    # The trace shows an entry only once `start` has returned, which may be after the refusal.
    ends = ((log.last_term, log.last_index) for log in logs if log.at < refusal.sent + _PATIENT_NS)
    return (vote.last_term, vote.last_index) < max(ends, default=(0, 0))


def _latest_vote(run: Case, refusal: Message) -> str:
    """Returns a clause on the last vote that the sender of `refusal` had granted before, or "" if there is none."""
    granted = [vote for vote in run.votes if vote.granted and vote.message.target == refusal.source]
    earlier = [vote for vote in granted if vote.reply is not None and vote.reply.order < refusal.order]
    if not earlier:
        return ""
    return f"; the voter had last granted a vote to server {earlier[-1].message.source} in term {earlier[-1].term}"


@explains(*NO_LEADER, *STALLED)
def ignored_candidates(run: Case) -> Iterator[Clue]:
    """Finds a server that keeps ignoring the newer terms of candidates, though it has long been without a leader."""
    for server in run.servers:
        votes = _answered_without_a_leader(run, server)
        ignored = [(vote, later) for vote, later in pairwise(votes) if _has_ignored(vote, later)]
        if len(ignored) < _OFTEN:
            continue
        vote, later = ignored[-1]
        if (reply := later.reply) is not None:
            yield Clue(
                f"{len(ignored)} times, server {server} has answered with an older term than an earlier request had; "
                f"it was asked for a vote in term {vote.term}, and still answered with term {later.reply_term} at "
                f"{seconds(reply.sent)}; a server without a leader must adopt a candidate's newer term even if it "
                "refuses the vote (Fig. 2, All Servers)",
                (reply.order,),
                (server, vote.message.source, later.message.source),
            )


def _answered_without_a_leader(run: Case, server: str) -> list[Vote]:
    """Returns the requests for votes that `server` answered long after it had last led, or heard from a leader.

    Before that time, a server may ignore candidates (§6).
    """
    appends = (append.message for append in run.appends if server in (append.message.source, append.message.target))
    since = max((at for message in appends for at in message.arrivals), default=0) + _LONG_AFTER_NS
    return [vote for vote in run.votes if vote.message.target == server and vote.reply and vote.message.sent > since]


def _has_ignored(vote: Vote, later: Vote) -> bool:
    """Whether the voter did not enter the term of `vote`.

    A reply may carry the term from before its request, so only the reply to the `later` request shows that.
    """
    is_answered_first = vote.reply is not None and vote.reply.order < later.message.order
    is_new_election = later.term > vote.term
    is_still_behind = later.reply_term < vote.term
    return is_answered_first and is_new_election and is_still_behind


@explains(*NO_LEADER, *STALLED, of_an_election=True, unless=RPC_UNDER_LOCK)
def simultaneous_elections(run: Case) -> Iterator[Clue]:
    """Finds that in most terms several servers started their elections at almost the same time."""
    began: dict[int, dict[str, Vote]] = defaultdict(dict)
    for vote in run.votes:
        began[vote.term].setdefault(vote.message.source, vote)
    together: list[tuple[int, list[str], Vote]] = []
    for term, votes in sorted(began.items()):
        first = min(votes.values(), key=lambda vote: vote.message.order)
        near = [name for name, vote in votes.items() if vote.message.sent - first.message.sent < _TOGETHER_NS]
        if len(near) > 1:
            together.append((term, sorted(near), first))
    if len(together) >= _OFTEN and 2 * len(together) > len(began):
        term, servers, first = together[-1]
        yield Clue(
            f"in {len(together)} of {len(began)} terms several servers asked for votes within "
            f"{_TOGETHER_NS // 1_000_000} ms of each other, most recently servers {listed(servers)} in term {term} "
            "(§5.2: random election timeouts should make this rare)",
            (first.message.order,),
            tuple(servers),
        )


@explains(STEADY_TERM, *NO_LEADER, *STALLED)
def gave_up_leading(run: Case) -> Iterator[Clue]:
    """Finds a leader that stopped leading, though a majority answered it and it had heard of no newer term."""
    arrivals = {server: run.arrivals_at(server) for server in {server for server, _ in run.appends_by_leader}}
    given_up = [
        appends for (server, _), appends in run.appends_by_leader.items() if _gave_up(run, appends, arrivals[server])
    ]
    # One lost leadership can explain why a command was not applied. The other failures take more than one.
    if len(given_up) < 2 and not run.verdict.breaks(APPLIED_IN_TIME):
        return
    times = f"{len(given_up)} times a leader" if len(given_up) > 1 else "a leader"
    for appends in given_up:
        first, last = appends[0].message, appends[-1].message
        yield Clue(
            f"{times} stopped sending heartbeats, though a majority was answering and no newer term had reached the "
            f"leader; server {last.source} acted as the leader of term {appends[0].term} from {seconds(first.sent)} "
            f"to {seconds(last.sent)}",
            (last.order, first.order),
            (last.source,),
        )


def _gave_up(run: Case, appends: list[Append], arrivals: list[MessageArrival]) -> bool:
    """Whether a leader fell silent without reason after `appends`, which are all that it sent in one term."""
    last = appends[-1].message
    answering = {
        rpc.message.target
        for rpc in appends
        if rpc.reply is not None and rpc.reply.arrivals and last.sent - rpc.reply.arrivals[0] < 2 * _LATE_NS
    }
    has_a_majority = len(answering) >= run.majority - 1
    return has_a_majority and _end_of_duty(run, appends[-1], arrivals) - last.sent > 2 * _LATE_NS


def _end_of_duty(run: Case, last: Append, arrivals: list[MessageArrival]) -> int:
    """Returns the time at which the sender of `last` heard of a newer term, stopped, or became a candidate again."""
    server = last.message.source
    incarnation = run.incarnation_at(server, last.message.order)
    stopped = incarnation.end if incarnation else last.message.sent
    heard = min((at for _, at, message in arrivals if message.sender_term > last.term), default=run.trace.end)
    candidacies = [vote.message.sent for vote in run.votes_asked_by(server) if vote.term > last.term]
    return min(heard, stopped, *candidacies[:1])


@explains(QUIET_RESTART)
def silent_after_a_restart(run: Case) -> Iterator[Clue]:
    """Finds a restarted follower that started an election before its leader had sent it anything."""
    for incarnation in run.incarnations:
        if incarnation.number == 1 or (candidacy := _first_candidacy(run, incarnation)) is None:
            continue
        appends = [append.message for append in run.appends_to(incarnation.server)]
        before = [message for message in appends if message.order < incarnation.order]
        was_contacted = any(incarnation.order < message.order <= candidacy.order for message in appends)
        if before and not was_contacted:
            yield Clue(
                f"server {incarnation.server} restarted at {seconds(incarnation.start)} and asked for votes at "
                f"{seconds(candidacy.sent)}, before leader {before[-1].source} contacted it again; the leader had "
                f"last sent server {incarnation.server} a request at {seconds(before[-1].sent)}",
                (before[-1].order, candidacy.order, incarnation.order),
                (incarnation.server, before[-1].source),
            )


def _first_candidacy(run: Case, incarnation: Incarnation) -> Message | None:
    requests = (vote.message for vote in run.votes_asked_by(incarnation.server))
    return next((request for request in requests if incarnation.order < request.order < incarnation.end_order), None)


@explains(STEADY_TERM, RIGHT_RESULT, JUSTIFIED_MAYBE)
def pause_between_heartbeats(run: Case) -> Iterator[Clue]:
    """Finds a follower that started an election because its leader had paused, in a run without faults."""
    if not run.verdict.breaks(STEADY_TERM) and not run.facts.get("nothing_failed"):
        return
    candidacies: dict[tuple[str, int], Vote] = {}
    for vote in run.votes:
        candidacies.setdefault((vote.message.source, vote.term), vote)
    for (server, term), vote in candidacies.items():
        if appends := _appends_of_previous_leader(run, server, term):
            yield from _pause_before(vote.message, appends)


def _appends_of_previous_leader(run: Case, candidate: str, term: int) -> list[Message]:
    """Returns what the newest leader before `term` sent. Returns [] if there was none, or if it was `candidate`."""
    earlier_terms = [led for _, led in run.appends_by_leader if led < term]
    if not earlier_terms:
        return []
    previous_term = max(earlier_terms)
    leader = next(name for name, led in run.appends_by_leader if led == previous_term)
    if leader == candidate:
        return []
    return [append.message for append in run.appends_by_leader[leader, previous_term]]


def _pause_before(candidacy: Message, appends: list[Message]) -> Iterator[Clue]:
    """Yields a clue if none of the leader's `appends` went to the candidate shortly before its `candidacy`."""
    server = candidacy.source
    leader = appends[0].source
    earlier = [message for message in appends if message.sent < candidacy.sent]
    last = next((message for message in reversed(earlier) if message.target == server), None)
    # If the leader has never written to this follower, its pause has lasted since its first message to anybody.
    if candidacy.sent - (last or appends[0]).sent < _LATE_NS:
        return
    since = "in its term"
    orders = [candidacy.order]
    if last:
        since = f"since {seconds(last.sent)}"
        orders.append(last.order)
    text = (
        f"server {server} asked for votes at {seconds(candidacy.sent)}; leader {leader} had sent that server no "
        f"heartbeat or entries {since}"
    )
    if others := _recent_targets(earlier, candidacy.sent):
        text += f", but had sent some to server {min(others)}"
    yield Clue(text, tuple(orders), (leader, server))


def _recent_targets(messages: list[Message], at: int) -> set[str]:
    return {message.target for message in messages if at - message.sent < _LATE_NS}
