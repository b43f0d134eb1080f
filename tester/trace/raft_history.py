"""Records the changes that a `RaftTrace` emits, for timelines and clues. It infers nothing itself."""

from __future__ import annotations

from tester.trace.raft_trace import RaftTrace, TraceListener
from tester.trace.run_elements import Message, Progress, RoleSpan, RunTrace


class RaftHistory(TraceListener):
    """Adds the roles and the progress of one group to `run_trace`. `Reader` sets the end times of the roles."""

    def __init__(self, run_trace: RunTrace, group: str) -> None:
        self._run_trace, self._prefix = run_trace, group and f"{group}."
        self.trace = RaftTrace(prefix=self._prefix)
        self.trace.listen([self])
        self._spans: dict[str, list[RoleSpan]] = {}
        """server -> its latest role spans.

        The first is the last role that the server's own messages have shown. The others are presumed from the terms
        that it has received since, and are dropped if the server turns out to have ignored those terms.
        """
        self._indices: dict[str, tuple[int, int, int, int]] = {}

    def on_message(self, message: Message, term: int) -> None:
        self._run_trace.messages[message.number].sender_term = message.sender_term

    def on_change(self, server: str, at: int) -> None:
        run_trace, host = self._run_trace, self._prefix + server
        if host not in run_trace.servers:
            return
        state, log = self.trace.servers[server], self.trace.logs.whole[server]
        spans = self._spans.setdefault(server, [])
        while len(spans) > 1 and state.term == state.sent_term < (spans[-1].term or 0):
            ignored = spans.pop()
            run_trace.roles = [span for span in run_trace.roles if span is not ignored]
        if not spans or (spans[-1].role, spans[-1].term) != (state.role, state.term):
            span = RoleSpan(host, at, at, state.role, state.term, run_trace.events)
            span.is_presumed = state.sent_term != state.term
            spans.append(span)
            run_trace.roles.append(span)
        if state.received_term <= max(state.sent_term, 0) or not state.is_up:
            del spans[:-1]
        spans[-1].last_append = state.led.last_sent_at
        indices = max(len(log.terms) - 1, state.applied_index), log.terms[-1], state.commit_index, state.applied_index
        if indices != self._indices.get(server):
            self._indices[server] = indices
            run_trace.progress.append(Progress(at, host, *indices, run_trace.events))
