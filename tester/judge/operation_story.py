"""Describes one operation of a client, for error messages.

    who answered it? did that server lead? had it restored a snapshot? why was the request sent again, and when?

Every sentence states what the journal shows. If the journal leaves a doubt, the sentence is left out.
"""

from __future__ import annotations

from collections import Counter
from itertools import pairwise
from typing import NamedTuple

from labrpc.base.host_names import group_of, host_order
from tester.base.text import seconds
from tester.judge.clerk_rules import is_about
from tester.porcupine import KvOutput, Operation
from tester.trace.clerk_run import ClerkRequest, ClerkRun
from tester.trace.payload_decoding import err_of
from tester.trace.raft_exchanges import Append
from tester.trace.raft_run import RaftRun
from tester.trace.run_elements import Message, RunTrace

FINAL_ERRS = "OK", "VERSION", "NO_KEY"
"""A clerk that gets one of these answers has no reason to try again."""


class Answerer(NamedTuple):
    """The `server` whose reply gave an operation its result.

    `told` describes that server for an error message, and `log_index` is the index that the description mentions.
    """

    server: str = ""
    told: str = ""
    log_index: int | None = None


class OperationStory:
    def __init__(self, trace: RunTrace) -> None:
        self.trace = trace
        self._run = RaftRun(trace)
        self._clerks = ClerkRun(trace)

    # -------------------------------------------------------------- who answered

    def who_answered(self, operation: Operation, *, since: int | None = None) -> str:
        """Describes the server whose reply gave `operation` its result. See `answerer`."""
        return self.answerer(operation, since=since).told

    def answerer(self, operation: Operation, *, since: int | None = None) -> Answerer:
        """Finds the server whose reply gave `operation` its result. Returns an empty `Answerer` if it is unknown.

        If another server had acted as the newest leader, the description says so. It also names the last snapshot that
        the answering server had restored.

        Args:
            operation: a get or put, with times in ns.
            since: mention only a snapshot that was restored at this time or later. If None, mention no snapshot.
        """
        replies = self.replies_behind(operation)
        if len({reply.source for reply in replies}) != 1:
            return Answerer()
        server, at = replies[-1].source, replies[-1].sent
        restored, index = ("", None) if since is None else self._restored(server, since, at)
        description = f"server {server}"
        if (append := self._newest_append(server, at)) is not None and append.message.source != server:
            description += f" (after server {append.message.source} had acted as the leader of term {append.term})"
        if restored:
            description += f", which {restored}"
        return Answerer(server, description, index)

    def _newest_append(self, server: str, at: int) -> Append | None:
        """Returns a leader's request with the newest term that the group of `server` had sent before `at` ns."""
        appends = (append for append in self._run.appends if group_of(append.message.source) == group_of(server))
        earlier_appends = (append for append in appends if append.message.sent < at)
        return max(earlier_appends, key=lambda append: append.term, default=None)

    def replies_behind(self, operation: Operation) -> list[Message]:
        """Returns the replies that reached the clerk during `operation`, and that account for its result."""
        result, end = operation.output, operation.return_time
        if result is None or end is None:
            return []
        return [
            exchange.reply
            for exchange in self._sent_for(operation)
            if exchange.reply is not None
            and exchange.reply.arrivals[0] <= end
            and _explains(exchange, result, operation.input.op)
        ]

    def _restored(self, server: str, since: int, until: int) -> tuple[str, int | None]:
        """Describes the last snapshot that `server` restored between `since` and `until`.

        Returns (a clause, the log index that the clause mentions), or ("", None) if there was no such snapshot.
        """
        following: int | None = None
        for note in reversed(list(self._run.notes(server, "boot", "snapshot", "apply"))):
            if note.at < since:
                break
            if note.at > until:
                continue
            if note.kind == "boot":
                if note.snapshot_size > 0:
                    went_on = "" if following is None else f" and continued with index {following}"
                    return f"had restarted from a snapshot at {seconds(note.at)}{went_on}", following
                break
            if note.kind == "snapshot":
                return f"had been given the snapshot of index {note.value} at {seconds(note.at)}", note.value
            following = note.value
        return "", None

    def _sent_for(self, operation: Operation) -> list[ClerkRequest]:
        end = operation.return_time
        return [
            exchange
            for exchange in self._clerks.exchanges[str(operation.client_id)]
            if operation.call_time <= exchange.request.sent
            and (end is None or exchange.request.sent <= end)
            and is_about(exchange.request.method, exchange.request.body, operation.input)
        ]

    # -------------------------------------------------------------- what the clerk did

    def why_sent_again(self, operation: Operation) -> tuple[str, str]:
        """Returns a clause on why the clerk retried `operation`, and the error that caused the retry.

        The error is "" if the clerk retried for lack of a reply. Both are "" if it did not retry.
        """
        match self.retry_of(operation):
            case [request, following]:
                waited = seconds(following.sent - request.sent)
                return (
                    f"the clerk sent the request again after {waited} without an answer from server {request.target}",
                    "",
                )
            case [request, reply, _]:
                answer = err_of(reply.body)
                if answer in FINAL_ERRS:  # the journal does not show whether the call still waited for this reply
                    took = seconds(reply.arrivals[0] - request.sent)
                    late = (
                        f"the reply from server {request.target} took {took}, so the first attempt may have timed out"
                    )
                    return f"the clerk sent the request again; {late}", ""
                return f"the clerk sent the request again after server {request.target} had answered {answer}", answer
        return "", ""

    def retry_of(self, operation: Operation) -> list[Message]:
        """Returns the messages of `why_sent_again`: a request, its reply if that came in time, and the retry."""
        pairs = list(pairwise(self._sent_for(operation)))
        pairs.sort(key=lambda pair: pair[0].error not in FINAL_ERRS)  # such an attempt may have taken effect
        for exchange, following in pairs:
            if exchange.reply is None or exchange.reply.arrivals[0] > following.request.sent:
                return [exchange.request, following.request]
        return [sent for first, second in pairs[:1] for sent in (first.request, first.reply, second.request) if sent]

    def is_unanswered(self, operation: Operation, request: Message) -> bool:
        """Whether no reply to this `request` of `operation` has arrived, not even a late one."""
        return any(exchange.request == request and exchange.reply is None for exchange in self._sent_for(operation))

    def slow_server(self, clerk: str, since: int, until: int) -> str:
        """Returns the server for whose replies `clerk` waited during most of this time, or "" if there is none."""
        waits: Counter[str] = Counter()
        for exchange in self._clerks.exchanges[clerk]:
            if exchange.reply is not None and exchange.request.sent >= since:
                waits[exchange.request.target] += exchange.reply.arrivals[0] - exchange.request.sent
        return next((server for server, wait in waits.most_common(1) if 2 * wait > until - since), "")

    def what_it_did(self, clerk: str, since: int, until: int) -> str:
        """Describes the requests that `clerk` sent between `since` and `until`.

        If the clerk was silent for at least half of that time without a break, describes this silence instead.
        """
        exchanges = [exchange for exchange in self._clerks.exchanges[clerk] if exchange.request.sent <= until]
        sent = [exchange.request for exchange in exchanges if exchange.request.sent >= since]
        moments = [since, *(request.sent for request in sent), until]
        silence, begin = max((after - before, before) for before, after in pairwise(moments))
        if silence < (until - since) / 2:
            return f"meanwhile the clerk sent {_requests_to([request.target for request in sent])}"
        text = f"the clerk sent nothing for {silence / 1e9:.1f} s"
        pending = next((exchange for exchange in reversed(exchanges) if exchange.request.sent <= begin), None)
        if pending is not None and pending.reply is not None and pending.reply.arrivals[0] - begin > silence / 2:
            took = pending.reply.arrivals[0] - pending.request.sent
            text += f", and waited {took / 1e9:.1f} s for a reply from server {pending.request.target}"
        return text


def _explains(exchange: ClerkRequest, result: KvOutput, op: str) -> bool:
    """Whether the reply in `exchange` accounts for `result`, which the clerk returned from its get or put."""
    if op == "put":
        return exchange.error == ("VERSION" if result.err == "MAYBE" else result.err)
    return (exchange.error, exchange.value, exchange.version) == (result.err, result.value, result.version)


def _requests_to(servers: list[str]) -> str:
    counts = Counter(sorted(servers, key=host_order))
    parts = ", ".join(f"{count} to server {server}" for server, count in counts.items())
    return (
        f"{len(servers)} requests: {parts}"
        if len(counts) > 1
        else f"{len(servers)} requests, all to server {servers[0]}"
    )
