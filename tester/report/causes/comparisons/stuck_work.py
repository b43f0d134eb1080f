"""Finds where a request got stuck, and which thread should have moved it on. A request passes through these stages:

    a call --> a leader --> its log --> the followers' logs --> committed --> apply_ch --> do_op --> the answer

The journal shows the last stage that was reached. Students name their threads freely, so the responsible thread is
recognised by its code. For example, the thread that applies entries is the one that makes an `ApplyMsg`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain

from labrpc.analysis.recording.recording import Change
from labrpc.analysis.recording.thread_waits import Wait
from labrpc.base.code_rules import CALLS_RETURN, ENDS_AFTER_KILL, HANDLERS_RETURN, NO_DEADLOCK, RUN_LIMIT
from labrpc.base.host_names import group_of, host_title
from labrpc.base.thread_names import CALL
from labrpc.base.verdict import RULES, Verdict
from labrpc.wire.codec import Record
from tester.base.text import listed, seconds
from tester.judge import graded_rules
from tester.judge.convergence import CONVERGES
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME, SAME_TERM
from tester.judge.trace.message_text import words
from tester.judge.trace.payload_decoding import err_of
from tester.judge.trace.raft_exchanges import VOTE, Append, pre_vote_term
from tester.judge.trace.raft_run import RaftRun
from tester.judge.trace.run_elements import RAFT, Message, RunTrace
from tester.report.causes.chain import Finding
from tester.report.causes.comparisons.source_facts import SourceFacts, attribute_of

__all__ = ["stuck_work"]

_LONG_NS = 500_000_000
_MOMENT_NS = 10_000_000
"""A thread that has waited for a lock for less than this is not stuck, unless the lock's holder has waited longer."""
_READS, _APPLIES, _REPLICATES = ("do_op",), ("ApplyMsg", "apply_ch"), ("AppendEntriesArgs",)
_ELECTS = "RequestVoteArgs", "election_deadline", "uniform"
"""Names that reveal what a thread is for. For example, the election thread's code uses one of `_ELECTS`."""

_COMMIT_INDEX = re.compile(r"_?commit(_?(index|idx))?", re.IGNORECASE)
_ROLES = {"F": "a follower", "C": "a candidate", "L": "a leader"}

_OF_RAFT = APPLIED_IN_TIME, CONVERGES, LEADER_IN_TIME, SAME_TERM, graded_rules.SENDS_AGAIN, graded_rules.SUBMIT_SUCCEEDS
_OF_CALLS = (
    CALLS_RETURN,
    RUN_LIMIT,
    graded_rules.COMMITS_IN_TIME,
    graded_rules.TASKS_GO_ON,
    graded_rules.JOB_ENDS,
    graded_rules.WORKERS_LEAVE,
)


def stuck_work(
    trace: RunTrace,
    verdict: Verdict,
    waits: Mapping[str, Sequence[Wait]],
    source: SourceFacts,
    changes: Sequence[Change],
) -> Finding | None:
    """Finds where work is stuck. Returns None if the verdict is not about progress, or if nothing looks stuck.

    `waits` maps each host to the states of its threads at the end of the run. `changes` are the recorded changes of
    the servers' fields, if there are any.
    """
    is_progress = verdict.rule in RULES and RULES[verdict.rule].kind == "progress"
    if not (is_progress or verdict.breaks(graded_rules.RIGHT_COUNT, ENDS_AFTER_KILL)):
        return None
    end = _EndOfRun(trace, verdict, waits, source, changes)
    if verdict.breaks(NO_DEADLOCK, ENDS_AFTER_KILL):
        return next(end.longest_wait(), None)
    steps = [end.not_applied()]
    if verdict.breaks(*_OF_CALLS, HANDLERS_RETURN):
        steps.append(end.not_woken())
    if verdict.breaks(*_OF_RAFT):
        steps += end.not_replicated(), end.not_elected()
    if verdict.breaks(*_OF_CALLS):
        steps.append(end.not_returned())
    if verdict.breaks(HANDLERS_RETURN, CALLS_RETURN, CONVERGES):
        steps.append(end.longest_wait())
    return next(chain(*steps), None)


class _EndOfRun:
    def __init__(
        self,
        trace: RunTrace,
        verdict: Verdict,
        waits: Mapping[str, Sequence[Wait]],
        source: SourceFacts,
        changes: Sequence[Change],
    ) -> None:
        self._trace, self._verdict, self._waits, self._source = trace, verdict, waits, source
        self._run, self._changes = RaftRun(trace), changes
        self._roles = {span.lane: span for span in trace.roles}
        self._progress = {progress.lane: progress for progress in trace.progress}
        down = {name for name, span in self._roles.items() if span.role == "-"}
        self._hosts = [host for host in dict.fromkeys((*verdict.hosts, *waits)) if host in waits and host not in down]
        """The running hosts. Those that the verdict names come first."""

    # -------------------------------------------------------------- steps

    def not_applied(self) -> Iterator[Finding]:
        """Finds servers that have not applied an entry, although a message has long since called it committed."""
        known = {progress.lane: progress for progress in self._trace.progress if self._is_old(progress.at)}
        for host in self._hosts:
            last = max(self._run.notes(host, "boot", "apply", "snapshot"), key=lambda note: note.order, default=None)
            if host not in known or (last and not self._is_old(last.at)) or self._is_paused(host):
                continue
            committed, applied = known[host].commit_index, self._progress[host].applied_index
            title, reader, events = host_title(host), self._thread(host, _READS), (last.order,) if last else ()
            boot = max(self._run.notes(host, "boot"), key=lambda note: note.order, default=None)
            append = self._first_to_commit(host, committed, boot.order if boot else 0) if applied < committed else None
            verb = "announced" if append and append.message.source == host else "was told"
            news = f"{verb} that index {committed} is committed"
            own = self._commit_index(host)
            is_work_due = applied < (committed if own is None else min(committed, int(own.value or 0)))
            if reader is not None and self._is_blocked(reader, is_work_due=is_work_due):
                since = max(reader.origin.at, (last or reader.origin).at)
                text = f"{title} has applied nothing since {seconds(since)}{f', though it {news}' if append else ''}"
                yield self._finding(text, reader, events, is_cause=True)
            elif append and own is not None and int(own.value or 0) < committed:
                text = f"{title} {news}, but its {attribute_of(own.field)} is {own.value}"
                reply = append.reply if append.message.target == host else None
                yield Finding(text, (), (append.message.order, *([reply.order] if reply else [])))
            elif append and not (last and last.kind == "boot" and last.snapshot_size > 0):
                after = f" after index {applied}" if applied else ""
                restart = " since its restart" if boot and boot.value > 1 else ""
                text = f"{title} {news}, but has put nothing{after} into apply_ch{restart}"
                yield self._finding(text, self._thread(host, _APPLIES), events)

    def not_woken(self) -> Iterator[Finding]:
        """Finds calls of `submit` that still wait, although their log entry was applied long ago."""
        for host in self._hosts:
            boot = max((note.order for note in self._run.notes(host, "boot")), default=0)
            applied = [note for note in self._run.notes(host, "apply", "snapshot") if note.order > boot]
            for wait in (wait for wait in self._waits[host] if wait.log_index):
                note = next((note for note in applied if note.value >= wait.log_index), None)
                is_in_submit = any(self._source.function(site) == "submit" for site in wait.origin.stack)
                if note is not None and is_in_submit and self._is_old(note.at):
                    what = "a snapshot that includes that index" if note.kind == "snapshot" else f"index {note.value}"
                    text = (
                        f"submit() on {host_title(host)} still waits for index {wait.log_index} "
                        f"({self._source.place(wait.origin.stack[0])}), although {what} had already been applied at "
                        f"{seconds(note.at)}"
                    )
                    yield Finding(text, (wait.origin,), (note.order,), is_cause=True, log_index=wait.log_index)

    def not_replicated(self) -> Iterator[Finding]:
        """Finds out whether the newest leader's last entry is missing on a follower, or is not yet committed."""
        leaders = [host for host in self._servers() if self._roles[host].role == "L" and host in self._progress]
        if not leaders or self._verdict.breaks(LEADER_IN_TIME, SAME_TERM):
            return
        leader = max(leaders, key=lambda host: self._roles[host].term or 0)
        term, own = self._roles[leader].term or 0, self._progress[leader]
        if not self._is_old(elected := self._roles[leader].start):
            text = f"{host_title(leader)} has acted as leader of term {term} only since {seconds(elected)}"
            yield self._finding(text, self._thread(leader, _ELECTS), (self._roles[leader].order,))
        index = min(self._verdict.index or own.last_index, own.last_index)
        for peer in (host for host in self._servers() if host != leader):
            appends = self._run.conversations.get((leader, peer, term), [])
            if not index or any(append.accepted and append.last >= index for append in appends):
                continue
            sender = self._thread(leader, _REPLICATES, peer)
            text = f"{host_title(peer)} has not acknowledged index {index} to leader {leader}"
            if not appends or self._is_old(appends[-1].message.sent):
                since = f"since {seconds(appends[-1].message.sent)}" if appends else f"in term {term}"
                yield self._finding(
                    f"{text}, but the leader has sent {host_title(peer)} no AppendEntries {since}", sender
                )
            answered = max(appends, key=lambda append: append.reply.order if append.reply else 0, default=None)
            if answered is not None and answered.reply is not None and not self._is_old(answered.reply.sent):
                refused = (
                    "a snapshot" if answered.is_snapshot else f"a request with prev_log_index {answered.first - 1}"
                )
                what = f"accepted index {answered.last}" if answered.accepted else f"refused {refused}"
                events = answered.message.order, answered.reply.order
                yield self._finding(f"{text} (its last reply {what})", sender, events)
        if own.commit_index < index:
            appends = self._run.appends_by_leader.get((leader, term), [])
            replies = {
                rpc.reply.source: rpc.reply.order for rpc in appends if rpc.reply and rpc.accepted and rpc.last >= index
            }
            recorded = self._commit_index(leader)
            is_behind = recorded is not None and int(recorded.value or 0) < index
            what = f"committed index {index}" if is_behind else f"announced the commit of index {index}"
            text = f"leader {leader} has not {what}, which {len(replies)} of its followers acknowledged"
            yield self._finding(
                text, self._thread(leader, _REPLICATES, next(iter(replies), None)), tuple(replies.values())[:1]
            )

    def not_elected(self) -> Iterator[Finding]:
        """Describes the latest election among the servers that the verdict names, if there is no leader."""
        servers = [host for host in self._servers() if host in self._verdict.hosts] or self._servers()
        rivals = servers if self._verdict.breaks(LEADER_IN_TIME) else self._servers()
        if not servers or any(self._roles[host].role == "L" for host in rivals):
            return
        votes = [vote for vote in self._run.votes if vote.message.source in servers]
        if not votes:
            # `votes` lacks the requests that are left out of a long run, and those with other fields than the paper's.
            requests = (sent for sent in self._run.sent_by(servers[0]) if sent.method == VOTE and not sent.reply_to)
            is_silent = self._trace.is_whole and all(map(pre_vote_term, requests))
            if is_silent and len(self._servers()) > 1:  # a single server has nobody to ask
                text = f"{host_title(servers[0])} has requested no votes"
                yield self._finding(text, self._thread(servers[0], _ELECTS))
            return
        request, term = votes[-1].message, votes[-1].term
        own = [vote for vote in votes if (vote.message.source, vote.term) == (request.source, term)]
        asked, granted = {vote.message.target for vote in own}, {vote.message.target for vote in own if vote.granted}
        text = (
            f"{host_title(request.source)} last asked for votes in term {term} at {seconds(request.sent)}, and "
            f"{len(granted)} of {len(asked)} servers voted for it"
        )
        yield self._finding(text, self._thread(request.source, _ELECTS), (request.order,))

    def not_returned(self) -> Iterator[Finding]:
        """Describes a call by the test that has not returned.

        The findings name the latest request that the call sent. If a handler is still working on that request, they
        name the handler too.
        """
        name = f"{CALL}{self._verdict.facts.get('call') or ''}"
        for host in self._hosts[:1] if self._verdict.breaks(CALLS_RETURN) else self._hosts:
            wait = next((wait for wait in self._waits[host] if wait.origin.thread.startswith(name)), None)
            if wait is None:
                continue
            title = host_title(host)
            requests = [sent for sent in self._run.sent_by(host) if not sent.reply_to and sent.service != RAFT]
            answers = [pair for pair in self._run.answers if pair[0].source == host and pair[0].service != RAFT]
            answers = [(request, reply) for request, reply in answers if reply.arrivals]
            answers.sort(key=lambda pair: pair[1].arrival_orders[0])
            is_answered = any(request is requests[-1] for request, _ in answers)
            if answers and (is_answered or not self._is_old(answers[-1][1].sent)):
                request, reply = answers[-1]
                text = f"{title} {self._answers_in_call(host, answers)}"
                yield self._finding(text, wait, (request.order, reply.order))
            for request in requests[-1:]:
                handlers = (
                    wait for wait in self._waits.get(request.target, ()) if wait.origin.thread == request.method
                )
                has_reply = any(asked is request for asked, _ in self._run.answers)
                if request.arrivals and not has_reply and (handler := next(handlers, None)):
                    text = f"{host_title(request.target)} has not answered {request.method} from {title}"
                    yield self._finding(text, handler, (request.order,))
                text = f"{title} has no answer from {host_title(request.target)} to its last {request.method} request"
                yield self._finding(text, wait, (request.order,))
            if own := self._progress.get(host):
                role = _ROLES.get(self._roles[host].role)
                who = f"{title}, {role} according to its messages," if role else title
                yield self._finding(f"{who} has applied {own.applied_index} of its {own.last_index} log entries", wait)
            yield self._finding(f"{title} has sent no request", wait)

    def _answers_in_call(self, host: str, answers: Sequence[tuple[Message, Message]]) -> str:
        """Returns a phrase that counts the errors in the replies that `host` received during its latest call.

        If there are none, the phrase describes the last reply. `answers` are the host's (request, reply) pairs.
        """
        began = max((call.order for call in self._trace.calls if call.host == host), default=0)
        replies = (reply for request, reply in answers if request.order > began and isinstance(reply.body, Record))
        errors = Counter((err_of(reply.body), reply.source) for reply in replies if "err" in reply.body.fields)
        if errors:
            counts = [f"{count} {err} from {host_title(source)}" for (err, source), count in errors.most_common(3)]
            others = sum(sorted(errors.values())[:-3])
            more = [f"{others} other answer{'s' if others > 1 else ''}"] if others else []
            return f"has received {listed([*counts, *more])} in this call"
        reply = answers[-1][1]
        return f"last got {words(reply.body, 50)} from {host_title(reply.source)}"

    def longest_wait(self) -> Iterator[Finding]:
        """Describes the waiting threads of the host at fault.

        Threads that wait at the line `verdict.place` come first. The others follow, the longest wait first.
        """
        waits = [wait for host in self._verdict.hosts[:1] for wait in self._waits.get(host, ()) if not wait.has_ended]
        for wait in sorted(waits, key=lambda wait: (wait.origin.stack[0] != self._verdict.place, wait.origin.at)):
            text = f"a thread of {host_title(wait.origin.host)} has been waiting since {seconds(wait.origin.at)}"
            yield self._finding(text, wait)

    # -------------------------------------------------------------- hosts and threads

    def _is_old(self, at: int) -> bool:
        return self._trace.end - at > _LONG_NS

    def _first_to_commit(self, host: str, index: int, since: int) -> Append | None:
        """Returns the first append after event `since` that `host` sent or accepted, and that commits `index`."""
        for append in (append for append in self._run.appends if append.commit >= index):
            if append.message.source == host and append.message.order > since:
                return append
            is_accepted = append.accepted and append.reply is not None and append.reply.order > since
            if append.message.target == host and is_accepted and append.last >= index:
                return append
        return None

    def _commit_index(self, host: str) -> Change | None:
        """Returns the latest change of the commit index of `host`, or None unless exactly one field has such a name."""
        latest: dict[str, Change] = {}
        for change in self._changes:
            if change.origin.host == host and change.origin.at <= self._trace.end:
                if not change.field:
                    latest.clear()
                elif _COMMIT_INDEX.fullmatch(attribute_of(change.field)):
                    latest[change.field] = change
        numbers = [change for change in latest.values() if (change.value or "").isdecimal()]
        return numbers[0] if len(numbers) == len(latest) == 1 else None

    def _is_paused(self, host: str) -> bool:
        return any(
            band.kind == "paused" and host in band.hosts and not self._is_old(band.end) for band in self._trace.bands
        )

    def _servers(self) -> list[str]:
        """Returns the running servers of the Raft group that the verdict is about."""
        servers = [host for host in self._hosts if host in self._roles]
        return [host for host in servers if group_of(host) == group_of(servers[0])]

    def _is_blocked(self, reader: Wait, *, is_work_due: bool) -> bool:
        """Whether `reader`, the thread that reads `apply_ch` and calls `do_op`, is blocked.

        It is if it has ended, or if it has long waited for something other than the next message on `apply_ch`.
        """
        if reader.has_ended or not self._is_old(reader.origin.at):
            return reader.has_ended
        site = reader.origin.stack[0]
        return not self._source.calls(site, "get") and (is_work_due or self._source.comes_after(site, "do_op"))

    def _thread(self, host: str, names: Sequence[str], peer: str | None = None) -> Wait | None:
        """Finds the thread of `host` that does a certain job. `names` identify the job, as `_ELECTS` does.

        Returns the thread whose code reaches one of `names` in the fewest calls. If several tie, a thread that last
        called `peer` is preferred, and then the thread that has been idle longest.
        """
        ranked = []
        for wait in self._waits[host]:
            is_service = names is not _READS and not wait.origin.stack[-1].startswith("raft/")
            if is_service or wait.origin.thread.startswith(CALL):
                continue
            distances = [n for site in wait.origin.stack if (n := self._source.distance(site, names)) is not None]
            if distances:
                ranked.append(((min(distances), wait.peer != peer, wait.has_ended, wait.origin.at), wait))
        return min(ranked, key=lambda pair: pair[0])[1] if ranked else None

    def _finding(
        self, step: str, wait: Wait | None, events: tuple[int, ...] = (), *, is_cause: bool = False
    ) -> Finding:
        if wait is None:
            return Finding(step, (), events)
        origin, place = wait.origin, self._source.place
        if wait.has_ended:
            text = (
                f"{host_title(origin.host)}'s thread in {self._source.function(origin.stack[-1])} ended at "
                f"{seconds(origin.at)}"
            )
            return Finding(f"{step}; {text}", (origin,), events, is_cause)
        # A thread that polls is usually asleep, and a short stall is not what has kept the work from being done.
        if wait.goes_on_by_itself and not is_cause and not self._is_old(origin.at):
            return Finding(step, (origin,), events)
        who = (
            origin.thread.replace(CALL, "call of ")
            if origin.thread.startswith((CALL, "task "))
            else f"thread {origin.thread}"
        )
        if wait.holder is not None and self._trace.end - min(origin.at, wait.holder.at) < _MOMENT_NS:
            return Finding(
                f"{step}; {host_title(origin.host)}'s {who} is still running, at {place(origin.stack[0])}",
                (origin,),
                events,
            )
        text = f"{step}; at {place(origin.stack[0])}, {host_title(origin.host)}'s {who} {wait.state}"
        if wait.holder is not None and wait.holder.stack and wait.holder != origin:
            return Finding(f"{text} (at {place(wait.holder.stack[0])})", (wait.holder, origin), events, is_cause)
        return Finding(text, (origin,), events, is_cause)
