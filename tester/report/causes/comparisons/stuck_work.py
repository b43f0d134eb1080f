"""Finds where a request got stuck, and which thread should have moved it on. A request passes through these stages:

    a call --> a leader --> its log --> the followers' logs --> committed --> apply_ch --> do_op --> the answer

The journal shows the last stage that was reached. Students name their threads freely, so the responsible thread is
recognised by its code. For example, the thread that applies entries is the one that makes an `ApplyMsg`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain
from typing import NamedTuple

from labrpc.analysis.recording.thread_waits import Wait
from labrpc.base.code_rules import CALLS_RETURN, ENDS_AFTER_KILL, HANDLERS_RETURN, NO_DEADLOCK, RUN_LIMIT
from labrpc.base.host_names import group_of, host_title
from labrpc.base.thread_names import CALL, is_of_the_lab, shown_name
from tester.base.text import seconds
from tester.judge import graded_rules
from tester.judge.convergence import CONVERGES
from tester.judge.progress import APPLIED_IN_TIME, LEADER_IN_TIME, SAME_TERM
from tester.report.case import Case
from tester.report.causes.chain import Finding
from tester.report.causes.comparisons.source_facts import SourceFacts
from tester.trace.faults import PAUSE
from tester.trace.raft_exchanges import Append, Vote
from tester.trace.run_elements import Note

_LONG_NS = 500_000_000
_MOMENT_NS = 10_000_000
"""A thread that has waited for a lock for less than this is not stuck, unless the lock's holder has waited longer."""

_READS = ("do_op",)
_APPLIES = "ApplyMsg", "apply_ch"
_REPLICATES = ("AppendEntriesArgs",)
_ELECTS = "RequestVoteArgs", "election_deadline", "uniform"
"""Names that reveal what a thread is for. For example, the election thread's code uses one of `_ELECTS`."""

_OF_RAFT = APPLIED_IN_TIME, CONVERGES, LEADER_IN_TIME, SAME_TERM, graded_rules.SENDS_AGAIN, graded_rules.SUBMIT_SUCCEEDS
_OF_CALLS = (
    CALLS_RETURN,
    RUN_LIMIT,
    graded_rules.COMMITS_IN_TIME,
    graded_rules.TASKS_GO_ON,
    graded_rules.JOB_ENDS,
    graded_rules.WORKERS_LEAVE,
)


def stuck_work(case: Case, waits: Mapping[str, Sequence[Wait]], source: SourceFacts) -> Finding | None:
    """Finds where work is stuck. Returns None if the verdict is not about progress, or if nothing looks stuck.

    `waits` maps each host to the states of its threads at the end of the run.
    """
    verdict = case.verdict
    if not (case.topic.is_progress or verdict.breaks(graded_rules.RIGHT_COUNT, ENDS_AFTER_KILL)):
        return None
    if verdict.breaks(NO_DEADLOCK):  # the verdict says itself who waits for whom
        return None
    end = _EndOfRun(case, waits, source)
    if verdict.breaks(ENDS_AFTER_KILL):
        return next(end.longest_wait(), None)
    steps = [end.not_applied()]
    if verdict.breaks(*_OF_CALLS, HANDLERS_RETURN):
        steps.append(end.not_woken())
    if verdict.breaks(*_OF_RAFT):
        steps += end.not_replicated(), end.not_elected()
    if verdict.breaks(HANDLERS_RETURN, CALLS_RETURN, CONVERGES):
        steps.append(end.longest_wait())
    return next(chain(*steps), None)


class _Backlog(NamedTuple):
    """What a server had to apply at the end of the run, and what it did apply.

    Attributes:
        committed: the highest index that a message has long since called committed.
        boot: the server's latest start.
        last: its latest start, or the latest command or snapshot that it applied, whichever came last.
        append: the first message since `boot` by which the server showed or learned that `committed` is committed.
            It is None if the server has applied that index.
        own_commit: the server's own commit index, if it was observed.
    """

    host: str
    committed: int
    applied: int
    boot: Note | None
    last: Note | None
    append: Append | None
    own_commit: int | None

    @property
    def news(self) -> str:
        """What `append` shows, as a phrase whose subject is the server."""
        verb = "announced" if self.append and self.append.message.source == self.host else "was told"
        return f"{verb} that index {self.committed} is committed"

    @property
    def events(self) -> tuple[int, ...]:
        return (self.last.order,) if self.last else ()

    @property
    def is_work_due(self) -> bool:
        """Whether an entry is left to apply that both the messages and the server's own field call committed."""
        return self.applied < self.committed and not _is_below(self.own_commit, self.applied + 1)

    @property
    def has_only_loaded_a_snapshot(self) -> bool:
        return self.last is not None and self.last.kind == "boot" and self.last.has_snapshot


class _EndOfRun:
    """The state in which the run ended. Each public method examines one stage, and yields its best finding first."""

    def __init__(self, case: Case, waits: Mapping[str, Sequence[Wait]], source: SourceFacts) -> None:
        self._trace = trace = case.trace
        self._verdict = verdict = case.verdict
        self._waits = waits
        self._source = source
        self._states = case.states
        self._run = case
        # These two are inferred from messages. They choose what to examine, and are never told as a state.
        self._roles = {span.lane: span for span in trace.roles}
        self._progress = {progress.lane: progress for progress in trace.progress}
        down = {name for name, span in self._roles.items() if span.role == "-"}
        self._hosts = [host for host in dict.fromkeys((*verdict.hosts, *waits)) if host in waits and host not in down]
        """The running hosts. Those that the verdict names come first."""

    # -------------------------------------------------------------- from the commit to the answer

    def not_applied(self) -> Iterator[Finding]:
        """Finds servers that have not applied an entry, although a message has long since called it committed."""
        known = {progress.lane: progress for progress in self._trace.progress if self._is_old(progress.at)}
        for host in self._hosts:
            last = self._latest_note(host, "boot", "apply", "snapshot")
            is_at_work = last is not None and not self._is_old(last.at)
            if host in known and not is_at_work and not self._is_paused(host):
                yield from self._explain_backlog(self._backlog(host, known[host].commit_index, last))

    def _backlog(self, host: str, committed: int, last: Note | None) -> _Backlog:
        applied = self._progress[host].applied_index
        boot = self._latest_note(host, "boot")
        append = None
        if applied < committed:
            # The commit index is volatile, so only a message since the latest start counts.
            append = self._first_to_commit(host, committed, since=boot.order if boot else 0)
        return _Backlog(host, committed, applied, boot, last, append, self._commit_index(host))

    def _explain_backlog(self, backlog: _Backlog) -> Iterator[Finding]:
        """Blames the service's reader of `apply_ch`, or else the commit index, or else Raft's applier."""
        reader = self._thread(backlog.host, _READS)
        if reader is not None and self._is_blocked(reader, is_work_due=backlog.is_work_due):
            yield self._blocked_reader(backlog, reader)
        elif backlog.append is None:
            return
        elif _is_below(backlog.own_commit, backlog.committed):
            yield _stale_commit_index(backlog, backlog.append)
        elif not backlog.has_only_loaded_a_snapshot:  # that snapshot may include the entry
            yield self._idle_applier(backlog)

    def _blocked_reader(self, backlog: _Backlog, reader: Wait) -> Finding:
        since = max(reader.origin.at, backlog.last.at) if backlog.last else reader.origin.at
        text = f"{host_title(backlog.host)} has applied nothing since {seconds(since)}"
        if backlog.append:
            text += f", though it {backlog.news}"
        return self._finding(text, reader, backlog.events, is_cause=True)

    def _idle_applier(self, backlog: _Backlog) -> Finding:
        after = f" after index {backlog.applied}" if backlog.applied else ""
        restart = " since its restart" if backlog.boot and backlog.boot.value > 1 else ""
        text = f"{host_title(backlog.host)} {backlog.news}, but has put no entry{after} into apply_ch{restart}"
        return self._finding(text, self._thread(backlog.host, _APPLIES), backlog.events)

    def not_woken(self) -> Iterator[Finding]:
        """Finds calls of `submit` that still wait, although their log entry was applied long ago."""
        for host in self._hosts:
            for wait in filter(self._is_a_waiting_submit, self._waits[host]):
                note = self._first_to_apply(host, wait.log_index)
                if note is None or not self._is_old(note.at):
                    continue
                what = "a snapshot that includes that index" if note.kind == "snapshot" else f"index {note.value}"
                text = (
                    f"submit() on {host_title(host)} still waits for index {wait.log_index} "
                    f"({self._source.place(wait.origin.stack[0])}), although {what} had already been applied at "
                    f"{seconds(note.at)}"
                )
                yield Finding(text, (wait.origin,), (note.order,), is_cause=True, log_index=wait.log_index)

    def _is_a_waiting_submit(self, wait: Wait) -> bool:
        return bool(wait.log_index) and any(self._source.function(site) == "submit" for site in wait.origin.stack)

    def _first_to_apply(self, host: str, index: int) -> Note | None:
        """Returns the first command or snapshot since the latest start of `host` that reaches up to `index`."""
        boot = max((note.order for note in self._run.notes(host, "boot")), default=0)
        applied = self._run.notes(host, "apply", "snapshot")
        return next((note for note in applied if note.order > boot and note.value >= index), None)

    # -------------------------------------------------------------- from the leader's log to the commit

    def not_replicated(self) -> Iterator[Finding]:
        """Finds out whether the newest leader's last entry is missing on a follower."""
        leader = self._newest_leader()
        if leader is None or self._verdict.breaks(LEADER_IN_TIME, SAME_TERM):  # these rules are about elections
            return
        term = self._roles[leader].term or 0
        progress = self._progress[leader]
        index = min(self._verdict.index or progress.last_index, progress.last_index)
        for peer in self._servers():
            if peer != leader and index:
                yield from self._not_acknowledged(leader, peer, term, index)

    def _leader_title(self, host: str) -> str:
        """A server that has sent AppendEntries may have stepped down since, without any message."""
        return f"leader {host}" if self._states.at(host, self._trace.end).role == "L" else host_title(host)

    def _newest_leader(self) -> str | None:
        leaders = [host for host in self._servers() if self._roles[host].role == "L" and host in self._progress]
        return max(leaders, key=lambda host: self._roles[host].term or 0, default=None)

    def _not_acknowledged(self, leader: str, peer: str, term: int, index: int) -> Iterator[Finding]:
        """If `peer` has not acknowledged `index`, describes its recent reply."""
        appends = self._run.conversations.get((leader, peer, term), [])
        if not appends or any(_acknowledges(append, index) for append in appends):
            return
        answered = max(appends, key=lambda append: append.reply.order if append.reply else 0)
        if answered.reply is not None and not self._is_old(answered.reply.sent):
            text = (
                f"{host_title(peer)} has not acknowledged index {index} to {self._leader_title(leader)} "
                f"(its last reply {_reply_in_words(answered)})"
            )
            events = answered.message.order, answered.reply.order
            yield self._finding(text, self._thread(leader, _REPLICATES, peer), events)

    # -------------------------------------------------------------- the election

    def not_elected(self) -> Iterator[Finding]:
        """Describes the latest election among the servers that the verdict names, if there is no leader."""
        servers = [host for host in self._servers() if host in self._verdict.hosts] or self._servers()
        if not servers or self._has_a_leader(servers):
            return
        if votes := [vote for vote in self._run.votes if vote.message.source in servers]:
            yield self._last_election(votes)

    def _has_a_leader(self, named: Sequence[str]) -> bool:
        """Whether a server leads. If the verdict is that the `named` servers elected nobody, only they count."""
        servers = named if self._verdict.breaks(LEADER_IN_TIME) else self._servers()
        return any(self._roles[host].role == "L" for host in servers)

    def _last_election(self, votes: Sequence[Vote]) -> Finding:
        request = votes[-1].message
        term = votes[-1].term
        own = [vote for vote in votes if vote.message.source == request.source and vote.term == term]
        asked = {vote.message.target for vote in own}
        granted = {vote.message.target for vote in own if vote.granted}
        text = (
            f"{host_title(request.source)} last asked for votes in term {term} at {seconds(request.sent)}, and "
            f"{len(granted)} of {len(asked)} servers answered yes"
        )
        return self._finding(text, self._thread(request.source, _ELECTS), (request.order,))

    # -------------------------------------------------------------- threads that wait

    def longest_wait(self) -> Iterator[Finding]:
        """Describes the waiting threads of the host at fault.

        Threads that wait at the line `verdict.place` come first. The others follow, the longest wait first.
        """
        waits = [wait for host in self._verdict.hosts[:1] for wait in self._waits.get(host, ()) if not wait.has_ended]
        for wait in sorted(waits, key=lambda wait: (wait.origin.stack[0] != self._verdict.place, wait.origin.at)):
            # The wait may be much older, because a thread that polls, or that loses a lock to others, keeps waking up.
            text = f"a thread of {host_title(wait.origin.host)} last ran at {seconds(wait.origin.at)}"
            yield self._finding(text, wait)

    # -------------------------------------------------------------- hosts and threads

    def _is_old(self, at: int) -> bool:
        return self._trace.end - at > _LONG_NS

    def _latest_note(self, host: str, *kinds: str) -> Note | None:
        return max(self._run.notes(host, *kinds), key=lambda note: note.order, default=None)

    def _first_to_commit(self, host: str, index: int, since: int) -> Append | None:
        """Returns the first append after event `since` that `host` sent or accepted, and that commits `index`."""
        for append in self._run.appends:
            if append.commit < index:
                continue
            if append.message.source == host and append.message.order > since:
                return append
            is_answered_since = append.reply is not None and append.reply.order > since
            # Fig. 2, AppendEntries receiver 5: a follower commits no further than the request's last entry.
            if append.message.target == host and is_answered_since and _acknowledges(append, index):
                return append
        return None

    def _commit_index(self, host: str) -> int | None:
        return self._states.at(host, self._trace.end).commit

    def _is_paused(self, host: str) -> bool:
        return any(
            band.fault == PAUSE and host in band.hosts and not self._is_old(band.end) for band in self._trace.bands
        )

    def _is_paused_at_the_end(self, host: str) -> bool:
        pauses = (band for band in self._trace.bands if band.fault == PAUSE and host in band.hosts)
        return any(band.is_in_force(self._trace.events) for band in pauses)

    def _servers(self) -> list[str]:
        """Returns the running servers of the Raft group that the verdict is about."""
        servers = [host for host in self._hosts if host in self._roles]
        return [host for host in servers if group_of(host) == group_of(servers[0])]

    def _is_blocked(self, reader: Wait, *, is_work_due: bool) -> bool:
        """Whether `reader`, the thread that reads `apply_ch` and calls `do_op`, is blocked.

        It is if it has ended, or if it has long waited for something other than the next message on `apply_ch`.
        """
        if reader.has_ended:
            return True
        if not self._is_old(reader.origin.at):
            return False
        site = reader.origin.stack[0]
        return not self._source.calls(site, "get") and (is_work_due or self._source.comes_after(site, "do_op"))

    def _thread(self, host: str, names: Sequence[str], peer: str | None = None) -> Wait | None:
        """Finds the thread of `host` that does a certain job. `names` identify the job, as `_ELECTS` does.

        Returns the thread whose code reaches one of `names` in the fewest calls. If several tie, a thread that last
        called `peer` is preferred, and then the thread that has been idle longest.
        """
        ranked = []
        for wait in self._waits[host]:
            # Only the reader of `apply_ch` belongs to the service. The other jobs are Raft's.
            is_in_wrong_layer = names is not _READS and not wait.origin.stack[-1].startswith("raft/")
            if is_in_wrong_layer or wait.origin.thread.startswith(CALL):
                continue
            distances = [n for site in wait.origin.stack if (n := self._source.distance(site, names)) is not None]
            if distances:
                ranked.append(((min(distances), wait.peer != peer, wait.has_ended, wait.origin.at), wait))
        return min(ranked, key=lambda pair: pair[0])[1] if ranked else None

    def _finding(
        self, step: str, wait: Wait | None, events: tuple[int, ...] = (), *, is_cause: bool = False
    ) -> Finding:
        """Makes a finding of `step`, which says where the work is stuck, and adds what the thread `wait` is doing."""
        if wait is None:
            return Finding(step, (), events)
        origin = wait.origin
        if wait.has_ended:
            function = self._source.function(origin.stack[-1])
            text = f"{step}; {host_title(origin.host)}'s thread in {function} ended at {seconds(origin.at)}"
            return Finding(text, (origin,), events, is_cause)
        if self._is_paused_at_the_end(origin.host):  # then its thread cannot go on, whatever it waits for
            text = f"{step}; the test has paused {host_title(origin.host)} at {self._source.place(origin.stack[0])}"
            return Finding(text, (origin,), events)
        # A thread that polls is usually asleep, and a short stall is not what has kept the work from being done.
        if wait.goes_on_by_itself and not is_cause and not self._is_old(origin.at):
            return Finding(step, (origin,), events)
        who = _thread_on(origin.host, origin.thread)
        place = self._source.place(origin.stack[0])
        if self._waits_only_for_a_moment(wait):
            return Finding(f"{step}; {who} is still running, at {place}", (origin,), events)
        text = f"{step}; at {place}, {who} {wait.state}"
        holder = wait.holder
        if holder is not None and holder.stack and holder != origin:
            return Finding(f"{text} (at {self._source.place(holder.stack[0])})", (holder, origin), events, is_cause)
        if (waker := wait.waker) is not None and self._is_old(waker.origin.at):
            text += f"; the thread that last ended such a wait is at {self._source.place(waker.origin.stack[0])}"
            return Finding(f"{text}, where it {waker.state}", (waker.origin, origin), events, is_cause)
        return Finding(text, (origin,), events, is_cause)

    def _waits_only_for_a_moment(self, wait: Wait) -> bool:
        """Whether the thread waits for a lock, and both it and the lock's holder have only just run."""
        return wait.holder is not None and self._trace.end - min(wait.origin.at, wait.holder.at) < _MOMENT_NS


def _is_below(commit_index: int | None, index: int) -> bool:
    """Whether a server's `commit_index` was observed, and is lower than `index`."""
    return commit_index is not None and commit_index < index


def _acknowledges(append: Append, index: int) -> bool:
    return append.accepted and append.last >= index


def _stale_commit_index(backlog: _Backlog, append: Append) -> Finding:
    text = f"{host_title(backlog.host)} {backlog.news}, but its commit index is {backlog.own_commit}"
    if append.message.target == backlog.host and append.reply:
        return Finding(text, (), (append.message.order, append.reply.order))
    return Finding(text, (), (append.message.order,))


def _reply_in_words(append: Append) -> str:
    if append.accepted:
        return f"accepted index {append.last}"
    if not append.is_refused:
        return f"had term {append.reply_term}"
    if append.is_snapshot:
        return "refused a snapshot"
    return f"refused a request with prev_log_index {append.first - 1}"


def _thread_on(host: str, name: str) -> str:
    if name.startswith((CALL, "task ")):
        return f"{host_title(host)}'s {name.replace(CALL, 'call of ')}"
    if is_of_the_lab(name):
        return f"{shown_name(name)} on {host_title(host)}"
    return f"{host_title(host)}'s thread {name}"
