"""Decides what the picture of the logs shows for each server: its entries, and a short note.

The entries are those in the server's own log. If the logs could not be read, they are the entries that the server has
sent or acknowledged, which it need not have. A server may get further rows, for an earlier log and for its disk.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby, pairwise
from typing import NamedTuple

from labrpc.analysis.recording.recording import Log, ServerState
from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.applied_commands import SAME_COMMAND, SNAPSHOT_STATE
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.log_matching import TERMS_RISE
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE
from tester.report.drawings.pictures.picture import Scene
from tester.trace.message_text import words
from tester.trace.raft_exchanges import Append, Vote
from tester.trace.run_elements import Note
from tester.trace.snapshot_sources import SnapshotSource

LACKING = -1
"""In place of a term: the log ends before this entry, which the verdict says it must have."""

_FEW = 3
_MOST_LACKING = 10_000
_SNAPSHOT_VERBS = {
    SnapshotSource.LEADER: "installed",
    SnapshotSource.DISK: "loaded",
    SnapshotSource.UNKNOWN: "applied",
}


class LogRow(NamedTuple):
    """One log of `server`.

    Attributes:
        terms: the term of each entry that is shown, by its index.
        compacted: the highest index that the server has dropped from its log.
        continues: whether the row above is about the same server.
    """

    server: str
    terms: Mapping[int, int]
    compacted: int = 0
    commit: int = 0
    note: str = ""
    is_accused: bool = False
    continues: bool = False

    @property
    def last_index(self) -> int:
        return max(self.terms, default=self.compacted)


def _accused(scene: Scene) -> str:
    return scene.host or str(scene.facts.get("follower", ""))


# ------------------------------------------------------------------ the servers' own logs


def observed_rows(scene: Scene) -> list[LogRow]:
    """Returns the logs at the failure, or [] if neither they nor a restarted copy could be read."""
    if not any(state.log is not None for state in scene.trace.states) and restarted_copy(scene) is None:
        return []
    rows = []
    for server in scene.cast:
        for number, row in enumerate(_rows_of(scene, server)):
            rows.append(row._replace(is_accused=server == _accused(scene), continues=number > 0))
    return rows


def restarted_copy(scene: Scene) -> ServerState | None:
    """Returns the state of the copy that the judge started from the accused server's disk to reach its verdict."""
    if scene.topic.picture != "disk":
        return None
    copies = (copy for copy in scene.trace.restarted_copies if copy.host == scene.host and copy.at >= scene.moment)
    return next((copy for copy in copies if copy.term is not None or copy.log is not None), None)


def _rows_of(scene: Scene, server: str) -> Iterator[LogRow]:
    yield from _replaced_log(scene, server)
    yield _present_log(scene, server)
    if server == scene.host and (copy := restarted_copy(scene)):
        term = "" if copy.term is None else f"term {copy.term}"
        values = ", ".join(filter(None, (term, copy.vote, _if_unread(scene, copy))))
        row = _row(server, copy.log, f"after a restart from its disk: {values}".removesuffix(": "))
        yield _with_lacking(row, scene.index) if copy.log else row


def _row(server: str, log: Log | None, note: str) -> LogRow:
    if log is None:
        return LogRow(server, {}, note=note)
    return LogRow(server, dict(enumerate(log.terms, log.first)), log.first - 1, note=note)


def _if_unread(scene: Scene, state: ServerState) -> str:
    """Keeps a row without boxes from looking like an empty log, if other rows have boxes."""
    has_logs = any(other.log is not None for other in scene.trace.states)
    return "log unknown" if state.log is None and has_logs else ""


def _present_log(scene: Scene, server: str) -> LogRow:
    state, note = scene.states.at(server, scene.moment), _note(scene, server)
    if state.log is not None:
        row = _row(server, state.log, note)._replace(commit=state.commit or 0)
        must_have_the_entry = server == scene.host and scene.verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG)
        return _with_lacking(row, scene.index) if must_have_the_entry else row
    # The server is down, or one of its threads was in the middle of changing the log.
    for earlier, later in reversed(list(pairwise(scene.states.until(server, scene.moment)))):
        if earlier.log is not None:
            return _row(server, earlier.log, _joined(f"as it was before {seconds(later.at)}", note))
    return _row(server, None, _joined(_if_unread(scene, state), note))


def _with_lacking(row: LogRow, index: int) -> LogRow:
    """Marks the entries from the end of the log up to `index`. Of a wrong, huge index only the nearest are marked."""
    lacking_indices = range(row.last_index + 1, index + 1)[:_MOST_LACKING]
    return row._replace(terms={**row.terms, **dict.fromkeys(lacking_indices, LACKING)})


def _replaced_log(scene: Scene, server: str) -> Iterator[LogRow]:
    """Yields the log of `server` just before it last lost an entry at the verdict's index, if that may matter."""
    verdict = scene.verdict
    if verdict.breaks(ON_A_MAJORITY, OWN_TERM, UP_TO_DATE):  # these are about the present logs
        return
    # Either of two servers that disagree may have applied an entry that was replaced afterwards.
    is_involved = server == _accused(scene) or (verdict.breaks(SAME_COMMAND) and server in verdict.hosts)
    present_log = scene.states.at(server, scene.moment).log
    if not is_involved or present_log is None or scene.index < present_log.first:
        return
    for earlier, later in reversed(list(pairwise(scene.states.until(server, scene.moment)))):
        if earlier.log is not None and earlier.log.term_at(scene.index) not in (None, present_log.term_at(scene.index)):
            yield _row(server, earlier.log, f"as it was before {seconds(later.at)}")
            return


# ------------------------------------------------------------------ what the messages show


def rows_by_messages(scene: Scene) -> list[LogRow]:
    """Returns, for each server and index, the entry that it last sent, acknowledged or announced from `start`."""
    rows = []
    for server in scene.cast:
        terms = scene.claimed_terms(server, scene.moment)
        rows.append(LogRow(server, terms, note=_note(scene, server), is_accused=server == _accused(scene)))
    return rows


# ------------------------------------------------------------------ notes


def _joined(*phrases: str) -> str:
    return "; ".join(filter(None, phrases))


def _note(scene: Scene, server: str) -> str:
    """Says what `server` did for the verdict, or else its role."""
    verdict, standing = scene.verdict, scene.standing(server, scene.moment)
    if scene.topic.picture == "disk":
        return _joined(standing, scene.states.at(server, scene.moment).vote if server == scene.host else "")
    if verdict.breaks(UP_TO_DATE, OFFERS_ITS_LOG):
        return _in_the_election(scene, server) or standing
    if verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG):
        return _promise(scene) if server == scene.host else standing
    if verdict.breaks(SAME_COMMAND):  # the commands are long, and the present roles do not explain them
        return _command(scene, server) if server in verdict.hosts else standing
    return _joined(standing, _deed(scene, server))


def _deed(scene: Scene, server: str) -> str:
    """Says what the boxes do not show: what the server applied or kept refusing. Returns "" if that does not matter."""
    verdict = scene.verdict
    if verdict.breaks(ON_A_MAJORITY, OWN_TERM):
        return f"applied index {scene.index}" if server == scene.host else ""
    if not scene.topic.is_safety and (refusals := _refusals(_answered_by(scene, server))):
        return refusals
    is_bystander = bool(scene.host) and server not in verdict.hosts
    if is_bystander or verdict.breaks(TERMS_RISE):
        return ""
    return _applied(scene, server) + _consequence(scene, server)


def _promise(scene: Scene) -> str:
    if scene.verdict.breaks(KEEPS_ACKNOWLEDGED):
        return f"had acknowledged index {scene.index}"
    return f"had sent or acknowledged index {scene.index}"


def _in_the_election(scene: Scene, server: str) -> str:
    """Describes the candidate and the voter of the vote that the verdict is about. Returns "" for other servers."""
    vote = next((vote for vote in scene.votes if _is_blamed(scene, vote)), None)
    if vote is None:
        return ""
    if server == vote.message.source:
        return f"asks for votes, and says that its log ends at index {vote.last_index} (term {vote.last_term})"
    if server == scene.host:
        return "the voter"
    return ""


def _is_blamed(scene: Scene, vote: Vote) -> bool:
    blamed = scene.verdict.blamed_event
    return vote.message.order == blamed or (vote.reply is not None and vote.reply.order == blamed)


def _consequence(scene: Scene, server: str) -> str:
    if scene.verdict.breaks(SNAPSHOT_STATE):
        return f", which does not hold the state at index {scene.index}"
    expected = f", after {scene.facts['increments']} increments" if "increments" in scene.facts else ""
    for call in reversed(scene.trace.calls):
        if call.host == server and call.name == "counter" and call.end is not None:
            return f"; its counter is {words(call.result)}{expected}"
    return ""


def _command(scene: Scene, server: str) -> str:
    """Says which commands `server` applied at the disputed index, and which one it had acknowledged there."""
    applied = [note for note in scene.applied.get(server, ()) if note.value == scene.index]
    parts = [f"{note.text} (at {seconds(note.at)})" for note in applied[-2:]]
    accepted = (dict(append.commands) for append in _answered_by(scene, server) if append.accepted)
    sent = [commands[scene.index] for commands in accepted if scene.index in commands]
    if sent and server == scene.host:
        parts.append(f"had acknowledged {words(sent[-1], 40)} for that index")
    return "; ".join(parts)


def _answered_by(scene: Scene, server: str) -> list[Append]:
    return [append for append in scene.appends_to(server) if append.reply and append.reply.sent <= scene.moment]


def _refusals(appends: Sequence[Append]) -> str:
    """Folds the longest series of requests that a follower has refused to its latest leader into one phrase."""
    refused = _longest_series_of_refusals(appends)
    if len(refused) <= _FEW:
        return ""
    places = [str(place) for place, _ in groupby(append.previous for append in refused)]
    if len(places) > _FEW + 1:
        places = [*places[:_FEW], "…", places[-1]]
    leader = host_title(refused[0].message.source)
    return f"refused {len(refused)} requests of {leader} in a row, with prev_log_index {', '.join(places)}"


def _longest_series_of_refusals(appends: Sequence[Append]) -> list[Append]:
    answered = [append for append in appends if append.reply_term == append.term]
    latest = (append for append in answered if append.term == answered[-1].term)
    series = [list(run) for is_accepted, run in groupby(latest, lambda append: append.accepted) if not is_accepted]
    return max(series, key=len, default=[])


def _applied(scene: Scene, server: str) -> str:
    """Lists what a server last handed to its service, as in "applied 1–9, then installed a snapshot up to 5"."""
    series: list[list[Note]] = []
    for note in scene.notes(server, "apply", "snapshot", "boot"):
        if note.at > scene.moment:
            break
        if note.value is None:  # it was no `ApplyMsg`
            continue
        if series and _follows(series[-1][-1], note):
            series[-1].append(note)
        elif note.kind != "boot" or note.value > 1:
            series.append([note])
    return ", then ".join(map(_series_text, series[-_FEW:])) or "applied nothing"


def _follows(earlier: Note, later: Note) -> bool:
    are_commands = earlier.kind == later.kind == "apply"
    return are_commands and later.value == earlier.value + 1


def _series_text(notes: Sequence[Note]) -> str:
    first, last = notes[0], notes[-1]
    if first.kind == "boot":
        return "restarted"
    if first.kind == "snapshot":
        return f"{_SNAPSHOT_VERBS[first.snapshot_source]} a snapshot up to {first.value}"
    return f"applied index {first.value}" if first is last else f"applied {first.value}–{last.value}"
