"""Decides what the picture of the logs shows for each server: its entries, and a short note.

A log is known only from messages, and the accused server may not have done what it acknowledged. So its note says what
it was seen to do, and it may get a second row with the log that it had before.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from typing import NamedTuple

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.applied_commands import SAME_COMMAND, SNAPSHOT_STATE
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.log_matching import TERMS_RISE
from tester.judge.trace.message_text import words
from tester.judge.trace.raft_exchanges import Append, Vote
from tester.judge.trace.run_elements import Note
from tester.judge.trace.snapshot_sources import SnapshotSource
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE
from tester.report.timeline.pictures.picture import Scene

__all__ = ["LACKING", "LogRow", "log_rows"]

LACKING = -1
"""In place of a term: the server was found to lack this entry."""

_FEW = 3
_SNAPSHOT_VERBS = {
    SnapshotSource.LEADER: "installed",
    SnapshotSource.DISK: "loaded",
    SnapshotSource.UNKNOWN: "applied",
}


class LogRow(NamedTuple):
    """One log of `server`.

    Attributes:
        terms: the term at each index from 0, or 0 where no message has shown it.
        snapshot: the highest index that may be in a snapshot.
        continues: whether the row above is about the same server.
    """

    server: str
    terms: Sequence[int]
    snapshot: int = 0
    commit: int = 0
    note: str = ""
    is_accused: bool = False
    continues: bool = False

    @property
    def last_index(self) -> int:
        return len(self.terms) - 1


def log_rows(scene: Scene) -> list[LogRow]:
    rows: list[LogRow] = []
    logs = scene.trace.logs_at(scene.trace.end)
    commits = {progress.lane: progress.commit_index for progress in scene.trace.progress}
    for server in scene.cast:
        terms, snapshot = logs.get(server, ([0], 0))
        terms = _padded(terms, _last_accepted(scene, server))
        row = LogRow(server, terms, snapshot, commits.get(server, 0), _note(scene, server))
        if server == _accused(scene):
            row = _of_the_accused(scene, row)
        if earlier := _replaced_log(scene, server):
            rows += earlier._replace(is_accused=row.is_accused), row._replace(continues=True)
        else:
            rows.append(row)
    return rows


# ------------------------------------------------------------------ entries


def _accused(scene: Scene) -> str:
    return scene.host or str(scene.facts.get("follower", ""))


def _padded(terms: Sequence[int], last_index: int) -> list[int]:
    """Extends `terms` to `last_index` with unknown entries."""
    return [*terms, *[0] * (last_index + 1 - len(terms))]


def _last_accepted(scene: Scene, server: str) -> int:
    """Returns the last index of the entries that `server` has accepted since its known log last changed, or 0.

    The known log leaves them out if the reply has an added field, which may say that fewer entries were accepted.
    """
    changed = max((edit.at for edit in scene.trace.log_edits if edit.lane == server), default=0)
    for append in reversed(scene.appends_to(server)):
        if append.accepted and append.entries and append.reply is not None:
            return append.last if append.reply.sent >= changed else 0
    return 0


def _of_the_accused(scene: Scene, row: LogRow) -> LogRow:
    verdict, index = scene.verdict, scene.index
    row = row._replace(is_accused=True)
    if verdict.breaks(ON_A_MAJORITY):  # it may have applied an entry that it has not even sent
        return row._replace(terms=_padded(row.terms, index))
    if verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG):
        # Only this entry was probed. What has become of the later ones is unknown.
        terms = [*_padded(row.terms, index)[:index], LACKING]
        return row._replace(terms=_padded(terms, row.last_index), commit=min(row.commit, index - 1))
    return row


def _replaced_log(scene: Scene, server: str) -> LogRow | None:
    """Returns an earlier log of `server`, if the verdict may be about an entry that was in it."""
    verdict = scene.verdict
    if verdict.breaks(ON_A_MAJORITY, OWN_TERM, UP_TO_DATE):  # these are about the present logs
        return None
    # Either of two servers that disagree may have applied an entry that was replaced afterwards.
    is_involved = server == _accused(scene) or (verdict.breaks(SAME_COMMAND) and server in verdict.hosts)
    return _before_a_conflict(scene, server) if is_involved else None


def _before_a_conflict(scene: Scene, server: str) -> LogRow | None:
    """Returns the log of `server` just before its disputed entry was last meant to be replaced, if it ever was."""
    terms, snapshot, index = [0], 0, scene.index
    found = None
    for edit in scene.trace.log_edits:
        if edit.lane != server:
            continue
        is_covered = edit.first <= index < len(terms) and terms[index] != 0
        if is_covered and edit.terms[index - edit.first :][:1] not in ([terms[index]], [0]):
            found = LogRow(server, terms.copy(), snapshot, note=f"as last seen before {seconds(edit.at)}")
        terms[edit.first :] = edit.terms
        snapshot = edit.snapshot_index
    return found


# ------------------------------------------------------------------ notes


def _note(scene: Scene, server: str) -> str:
    """Says what `server` did for the verdict, or else its role."""
    verdict, standing = scene.verdict, scene.standing(server, scene.trace.end)
    if verdict.breaks(UP_TO_DATE, OFFERS_ITS_LOG):
        return _in_the_election(scene, server) or standing
    if verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG):
        return _lacks(scene) if server == scene.host else standing
    if verdict.breaks(SAME_COMMAND):  # the commands are long, and the present roles do not explain them
        return _command(scene, server) if server in verdict.hosts else standing
    return "; ".join(filter(None, (standing, _deed(scene, server))))


def _deed(scene: Scene, server: str) -> str:
    """Says what the boxes do not show: what the server applied or kept refusing. Returns "" if that does not matter."""
    verdict = scene.verdict
    if verdict.breaks(ON_A_MAJORITY, OWN_TERM):
        return f"applied index {scene.index}" if server == scene.host else ""
    if not scene.is_about_safety and (refusals := _refusals(scene.appends_to(server))):
        return refusals
    is_bystander = bool(scene.host) and server not in verdict.hosts
    if is_bystander or verdict.breaks(TERMS_RISE):
        return ""
    return _applied(scene, server) + _consequence(scene, server)


def _lacks(scene: Scene) -> str:
    if scene.verdict.breaks(KEEPS_ACKNOWLEDGED):
        return f"had acknowledged index {scene.index}, but lacks it"
    return f"had sent or acknowledged index {scene.index}, but lacks it"


def _in_the_election(scene: Scene, server: str) -> str:
    """Describes the candidate and the voter of the vote that the verdict is about. Returns "" for other servers."""
    vote = next((vote for vote in scene.votes if _is_blamed(scene, vote)), None)
    if vote is None:
        return ""
    if server == vote.message.source:
        return f"the candidate; says that its log ends at index {vote.last_index} (term {vote.last_term})"
    if server == scene.host:
        return "the voter; had sent or acknowledged these entries"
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
    accepted = (dict(append.commands) for append in scene.appends_to(server) if append.accepted)
    sent = [commands[scene.index] for commands in accepted if scene.index in commands]
    if sent and server == scene.host:
        parts.append(f"had acknowledged {words(sent[-1], 40)} for that index")
    return "; ".join(parts)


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
    answered = [append for append in appends if append.reply is not None and append.reply_term == append.term]
    latest = (append for append in answered if append.term == answered[-1].term)
    series = [list(run) for is_accepted, run in groupby(latest, lambda append: append.accepted) if not is_accepted]
    return max(series, key=len, default=[])


def _applied(scene: Scene, server: str) -> str:
    """Lists what a server last handed to its service, as in "applied 1–9, then installed a snapshot up to 5"."""
    series: list[list[Note]] = []
    for note in scene.notes(server, "apply", "snapshot", "boot"):
        if series and _follows(series[-1][-1], note):
            series[-1].append(note)
        elif note.kind != "boot" or note.value > 1:
            series.append([note])
    return ", then ".join(map(_series_text, series[-_FEW:])) or "applied nothing"


def _follows(earlier: Note, later: Note) -> bool:
    are_commands = earlier.kind == later.kind == "apply" and type(earlier.value) is int
    return are_commands and later.value == earlier.value + 1


def _series_text(notes: Sequence[Note]) -> str:
    first, last = notes[0], notes[-1]
    if first.kind == "boot":
        return "restarted"
    if first.kind == "snapshot":
        return f"{_SNAPSHOT_VERBS[first.snapshot_source]} a snapshot up to {first.value}"
    return f"applied index {first.value}" if first is last else f"applied {first.value}–{last.value}"
