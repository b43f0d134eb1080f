"""Answers what a server was at a given time. Everything that shows a server's state asks here."""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence

from labrpc.analysis.recording.recording import NOT_LEADER, Recording, ServerState
from tester.trace.run_elements import ROLE_NAMES, RunTrace

_ROLE_NAMES = {**ROLE_NAMES, NOT_LEADER: "not leader"}


def add_recording(trace: RunTrace, recording: Recording | None) -> None:
    """Adds to `trace` what only a recording knows: the servers' states, and the replies that nobody read."""
    if recording is None:
        return
    # If nothing could be read, the run is shown by its messages, as one without a recording is.
    if any(state.role or state.term is not None or state.log for state in recording.states):
        trace.states = [state for state in recording.states if state.at <= trace.end]
    trace.restarted_copies = recording.restarted_copies
    abandoned_requests = set(recording.abandoned_requests)
    for message in trace.messages.values():
        message.is_unread = message.reply_to in abandoned_requests and bool(message.arrivals)


def standing(state: ServerState) -> str:
    """Returns a text such as "leader, term 2", without the parts that are unknown."""
    term = "" if state.term is None else f"term {state.term}"
    return ", ".join(filter(None, (_ROLE_NAMES.get(state.role), term)))


class ServerStates:
    """The observed states in `trace`. There are none without a recording."""

    def __init__(self, trace: RunTrace) -> None:
        self.has_roles = any(state.role for state in trace.states)
        self._states_by_host: dict[str, list[ServerState]] = defaultdict(list)
        for state in trace.states:
            self._states_by_host[state.host].append(state)

    def of(self, host: str) -> Sequence[ServerState]:
        return self._states_by_host[host]

    def until(self, host: str, at: int) -> Sequence[ServerState]:
        """Returns the states of `host` that began at `at` ns or earlier."""
        return self.of(host)[: self._count(host, at)]

    def at(self, host: str, at: int) -> ServerState:
        """Returns the state of `host` at `at` ns. All its values are unknown if the host was down or unobserved."""
        count = self._count(host, at)
        return self.of(host)[count - 1] if count else ServerState(0, 0, host)

    def changes(self, host: str) -> Iterator[tuple[ServerState, ServerState]]:
        """Yields each state of `host` together with the one before it, as (before, after)."""
        states = self.of(host)
        return zip([ServerState(0, 0, host), *states], states, strict=False)

    def _count(self, host: str, at: int) -> int:
        return bisect_right(self.of(host), at, key=lambda state: state.at)
