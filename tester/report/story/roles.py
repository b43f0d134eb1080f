"""Words the rows about roles. They name a role only if it was observed, and otherwise say what the server did."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from tester.report.state.server_states import ServerStates, standing
from tester.report.story.events import Kind, StoryEvent
from tester.trace.raft_exchanges import pre_vote_term
from tester.trace.run_elements import Message, RoleSpan, RunTrace


class RoleChange(NamedTuple):
    """From `at` ns on, `host` has or acts in another role or term. `old_role` is "" or "-" if it has just started."""

    at: int
    order: int
    host: str
    old_role: str
    role: str
    term: int | None
    text: str

    @property
    def is_news(self) -> bool:
        """A follower's new term is no news, because its messages show that term. A crash has a row of its own."""
        if self.role in ("C", "L"):
            return True
        return self.old_role == "L" and self.role not in ("", "-")

    def event(self) -> StoryEvent:
        return StoryEvent(Kind.ROLE, self.at, self.order, self.host, self.text)


def role_changes_in(trace: RunTrace) -> list[RoleChange]:
    """Returns the changes of all servers, in the order of time."""
    states = ServerStates(trace)
    changes = _observed_changes(trace, states) if states.has_roles else _changes_by_messages(trace)
    return sorted(changes, key=lambda change: (change.at, change.order))


def shown_by_messages(span: RoleSpan, message: Message | None = None) -> str:
    """Says what has begun `span`. If that was the sending of a message, pass it as `message`."""
    if message is not None and pre_vote_term(message):
        return f"asks for pre-votes, term {pre_vote_term(message)}"
    if span.role == "L":
        return f"acts as leader, term {span.term}"
    if span.role == "C":
        return f"asks for votes, term {span.term}"
    return f"{'receives' if span.is_presumed else 'reports'} term {span.term}"


def _observed_changes(trace: RunTrace, states: ServerStates) -> Iterator[RoleChange]:
    for server in trace.servers:
        for old, new in states.changes(server):
            if (old.role, old.term) != (new.role, new.term):
                yield RoleChange(new.at, new.order, server, old.role, new.role, new.term, standing(new))


def _changes_by_messages(trace: RunTrace) -> Iterator[RoleChange]:
    boots = {note.order for note in trace.notes if note.kind == "boot"}  # a restart may take no time
    message_by_event = {message.order: message for message in trace.messages.values()}
    role_by_server: dict[str, str] = {}
    for span in trace.roles:
        is_a_start = span.order in boots or span.term is None
        old_role = "" if is_a_start else role_by_server.get(span.lane, "")
        role_by_server[span.lane] = span.role
        text = shown_by_messages(span, message_by_event.get(span.order))
        yield RoleChange(span.start, span.order, span.lane, old_role, span.role, span.term, text)
