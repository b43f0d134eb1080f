"""Adds the earlier events that a verdict's event contradicts.

Many verdicts name only their last event. Their fields lead to the others: the index to the history of that entry, and
the term to its election. For a key, a shard or another subject of a service, see subject_rows.py.
"""

from __future__ import annotations

from tester.judge.applied_commands import IN_ORDER, SAME_COMMAND, SNAPSHOT_AHEAD, SNAPSHOT_STATE
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tester.judge.progress import APPLIED_IN_TIME
from tester.report.causes.named_events import answerers
from tester.report.story import wording
from tester.report.story.draft import Draft
from tester.report.story.events import Kind, StoryEvent
from tester.report.topics import FALSE_LEADER
from tester.trace.raft_exchanges import Append
from tester.trace.run_elements import Note

_MOST_VERSIONS = 2
"""How many different entries at the verdict's index are told."""
_MOST_APPLIES = 3


def add_earlier_events(draft: Draft) -> None:
    if not draft.run.is_above_raft:
        _add_events_of_raft(draft, is_stuck=draft.run.topic.failure == "stuck")
    elif not draft.is_concise:
        _add_what_servers_applied(draft)


def _add_events_of_raft(draft: Draft, *, is_stuck: bool) -> None:
    verdict = draft.verdict
    _add_previous_apply(draft)
    if verdict.index and not verdict.breaks(IN_ORDER, SNAPSHOT_AHEAD, SNAPSHOT_STATE):  # these are not about the log
        # A wrong entry contradicts an earlier one, whereas a test waits for only the latest.
        _add_history_of_entry(draft, verdict.index, 1 if is_stuck else _MOST_VERSIONS)
    elif verdict.term and verdict.breaks(*FALSE_LEADER):
        _add_election(draft, verdict.term)
    if verdict.index and verdict.breaks(SAME_COMMAND):
        _add_other_command(draft, verdict.index)
    _add_changes_of_role(draft)
    if "probe" in verdict.facts:  # the judge has examined what the server would read from its disk
        _add_last_save(draft)


def _add_last_save(draft: Draft) -> None:
    for save in _notes_of_the_accused(draft, "save")[-1:]:
        completions = (note for note in draft.run.notes(save.host, "saved") if save.order < note.order <= draft.last)
        if any(note.value >= save.value for note in completions):
            text = f"last save ({save.state_size} bytes)"
        else:
            text = f"last save begins ({save.state_size} bytes, unfinished)"
        if wording.note_event(save) in draft.events:  # the verdict names this save, which needs only one row
            draft.remove(wording.note_event(save))
        draft.add(StoryEvent(Kind.ACTION, save.at, save.order, save.host, text))


def _notes_of_the_accused(draft: Draft, *kinds: str) -> list[Note]:
    return [note for note in draft.run.notes(draft.run.host, *kinds) if note.order < draft.last]


# ------------------------------------------------------------------ Raft


def _add_previous_apply(draft: Draft) -> None:
    """If the failure is that a server has applied something, adds what it had applied before."""
    blamed = draft.element(draft.verdict.blamed_event)
    if isinstance(blamed, Note) and blamed.kind in ("apply", "snapshot"):
        for note in _notes_of_the_accused(draft, "apply", "snapshot")[-1:]:
            is_next = blamed.kind == "apply" and type(note.value) is int and blamed.value == note.value + 1
            if not is_next:
                draft.add(wording.note_event(note))


def _add_changes_of_role(draft: Draft) -> None:
    """Adds the accused server's candidacy in the verdict's term, and a new leader that may have dropped an entry."""
    verdict, end = draft.verdict, draft.end
    changes = [change for change in draft.role_changes if change.at <= end]
    for change in changes:
        if (change.host, change.role, change.term) == (draft.run.host, "C", verdict.term):
            draft.add(change.event())
    if verdict.breaks(APPLIED_IN_TIME) and verdict.events and "follower" not in verdict.facts:
        for change in [change for change in changes if change.role == "L" and change.order > min(verdict.events)][:1]:
            draft.add(change.event())


def _add_election(draft: Draft, term: int) -> None:
    """Adds the votes that the verdict's servers asked for in `term`. A voter's first answer counts."""
    asked = [vote for vote in draft.run.votes if vote.term == term and vote.message.order <= draft.last]
    for candidate in draft.verdict.hosts[:2]:
        own = [vote for vote in asked if vote.message.source == candidate]
        answered = {vote.message.target: vote for vote in reversed(own) if draft.reply_to(vote.message)}
        for vote in list(answered.values()) or own[:1]:
            draft.add_exchange(vote.message)


def _add_history_of_entry(draft: Draft, index: int, count: int) -> None:
    """Adds how each of the last `count` entries at `index` was made, and how it reached the servers that matter."""
    carriers = _carriers_by_term(draft, index)
    terms = sorted(carriers)[-count:]
    for term in terms:
        for append in _deciding_carriers(draft, carriers[term]):
            draft.add_exchange(append.message)
    if len(terms) > 1:
        _add_votes_after_apply(draft, index, terms[-1])
    for call, started_index, term in draft.run.starts:
        if started_index == index and (term in terms or not terms) and call.end_order <= draft.last:
            draft.add(wording.call_returns(call))


def _add_votes_after_apply(draft: Draft, index: int, term: int) -> None:
    """If the leader of `term` has replaced an entry at `index` that had been applied, adds its votes."""
    applies = (note.order for note in draft.trace.notes if note.kind == "apply" and note.value == index)
    period = range(min(applies, default=draft.last), draft.last)
    for vote in draft.run.votes:
        if vote.term == term and vote.granted and not vote.is_pre_vote and vote.message.order in period:
            draft.add_exchange(vote.message, is_decisive=True)


def _carriers_by_term(draft: Draft, index: int) -> dict[int, list[Append]]:
    """Returns the requests that carried an entry at `index`, by the term of that entry."""
    carriers: dict[int, list[Append]] = {}
    for append in draft.run.appends:
        if append.entries and append.first <= index <= append.last and append.message.order <= draft.last:
            carriers.setdefault(dict(append.terms)[index], []).append(append)
    return carriers


def _add_other_command(draft: Draft, index: int) -> None:
    """If the accused server has applied a wrong command at `index`, adds who first applied the other one."""
    notes = [note for note in draft.trace.notes if note.kind == "apply" and note.value == index]
    for note in [note for note in notes if note.host in draft.verdict.hosts][:1]:
        draft.add(wording.note_event(note))


def _deciding_carriers(draft: Draft, carriers: list[Append]) -> list[Append]:
    """Chooses among the requests that carried one entry: for each server that matters, the first that it accepted."""
    accepted = {append.message.target: append for append in reversed(carriers) if append.accepted}
    if draft.verdict.breaks(ON_A_MAJORITY, OWN_TERM):  # these are about how many servers have the entry
        return list(accepted.values()) or carriers[:1]
    named = [append for target, append in accepted.items() if target in draft.verdict.hosts]
    return named or list(accepted.values())[-1:] or carriers[:1]


# ------------------------------------------------------------------ services on top of Raft


def _add_what_servers_applied(draft: Draft) -> None:
    """Adds what Raft handed to the service during the verdict's operations. That is all that is told of Raft here."""
    for call in draft.run.named_calls:
        if call.name == "submit":
            _add_applies(draft, call.host, range(call.order, call.end_order or draft.last))
    # A server that has installed or loaded a snapshot answers from that snapshot.
    for server in answerers(draft.trace, draft.verdict) | set(draft.verdict.hosts):
        snapshots = [note for note in draft.run.notes(server, "snapshot") if note.order <= draft.last]
        first = min((event.order for event in draft.events), default=0)
        for note in snapshots[-1:]:
            if note.order > first:
                draft.add(wording.note_event(note))


def _add_applies(draft: Draft, server: str, events: range) -> None:
    notes = [note for note in draft.run.applied.get(server, ()) if note.order in events]
    for note in notes[-_MOST_APPLIES:]:
        draft.add(wording.note_event(note))
