"""Draws the servers' logs as boxes, as Figure 7 of the paper does.

    index                          1   2*  3
    server 0  leader, term 4     │ 1 │ 2 ┃
    server 2  until 2.614 s      │ 1 │ 1 │ 1 │
              then acknowledged  │ 1 │ 2 ┃
              └ applied 102 at index 2, but had been sent 103

A log is known only from messages, and the accused server may not have done what it acknowledged. So it gets a second
row: the log that it had before, or the entry that it was found to lack.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby, takewhile
from typing import NamedTuple

from rich.text import Text

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.judge.applied_commands import SAME_COMMAND, SNAPSHOT_STATE
from tester.judge.commitment import ON_A_MAJORITY, OWN_TERM
from tester.judge.following import KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.log_matching import TERMS_RISE
from tester.judge.trace.message_text import words
from tester.judge.trace.raft_exchanges import Append
from tester.judge.up_to_date import OFFERS_ITS_LOG, UP_TO_DATE
from tester.report.timeline.pictures.picture import WIDTH, WRONG, Picture, Scene, wrapped

__all__ = ["logs_picture"]

_COLOURS = "red", "green", "yellow", "blue", "magenta", "cyan"
_LACKING = -1
_SIGNS = {"┃": "┃ commit index, as messages show", "▒": "▒ may be in a snapshot", "✕": "✕ missing", "?": "? unknown"}
_FEW = 3


class _Row(NamedTuple):
    label: str
    terms: Sequence[int]
    snapshot: int = 0
    commit: int = 0


def logs_picture(scene: Scene) -> Picture | None:
    """Draws the final logs. Of long logs it shows the disputed entry, the ends, and where they begin to differ."""
    rows = {server: _rows_of(scene, server) for server in scene.cast}
    every = [row for own in rows.values() for row in own]
    if (longest := max((len(row.terms) - 1 for row in every), default=0)) < 1:
        return None
    names, labels = max(len(host_title(name)) for name in rows) + 2, max(len(row.label) for row in every) + 1
    cell = max(3, 1 + len(str(max(longest, *(max(row.terms) for row in every)))))
    indices = _indices(every, scene.index, max(4, (WIDTH - names - labels - 1) // (cell + 1)))
    heads = "".join(f"{index or '…':>{cell}}{'*' if index and index == scene.index else ' '}" for index in indices)
    lines, drawn = [Text(f"{'index':<{names + labels}}{heads}".rstrip(), "dim")], ""
    for server, own in rows.items():
        style = WRONG if server == _accused(scene) else ""
        for number, row in enumerate(own):
            boxes = _boxes(row, indices, cell)
            lines.append(
                Text.assemble(
                    (f"{'' if number else host_title(server):<{names}}", style), row.label.ljust(labels), boxes
                )
            )
            drawn += boxes.plain
        for note in _notes(scene, server):
            lines += wrapped(note, style, first=f"{'':<{names}}└ ")
    signs = ["* the verdict's entry"] if "*" in heads else []
    lines += wrapped("; ".join([*signs, *(text for sign, text in _SIGNS.items() if sign in drawn)]), "dim")
    return Picture("The logs", "each box is an entry's term", lines)


def _accused(scene: Scene) -> str:
    return scene.host or str(scene.facts.get("follower", ""))


def _rows_of(scene: Scene, server: str) -> list[_Row]:
    trace, index = scene.trace, scene.index
    terms, snapshot = trace.logs_at(trace.end).get(server, ([0], 0))
    commit = next((each.commit_index for each in reversed(trace.progress) if each.lane == server), 0)
    row = _Row(scene.standing(server, trace.end), terms, snapshot, commit)
    if server != _accused(scene):
        return [row]
    if scene.verdict.breaks(ON_A_MAJORITY):  # it may have applied an entry that it has not even sent
        return [row._replace(terms=[*terms, *[0] * (index + 1 - len(terms))])]
    rows = [row]
    if earlier := _before_a_conflict(scene, server):
        label = "then claims" if scene.verdict.breaks(OFFERS_ITS_LOG) else "then acknowledged"
        rows = [_Row(row.label, [0]), earlier, row._replace(label=label)]
    if scene.verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG):
        rows.append(_Row("but really has", [*[0] * index, _LACKING]))
    return rows


def _before_a_conflict(scene: Scene, server: str) -> _Row | None:
    """Returns the log of `server` just before its disputed entry was last meant to be replaced, if it ever was."""
    terms, snapshot, found, index = [0], 0, None, scene.index
    for edit in (edit for edit in scene.trace.log_edits if edit.lane == server):
        is_covered = edit.first <= index < len(terms) and terms[index] != 0
        if is_covered and edit.terms[index - edit.first :][:1] not in ([terms[index]], [0]):
            found = _Row(f"until {seconds(edit.at)}", terms.copy(), snapshot)
        terms[edit.first :], snapshot = edit.terms, edit.snapshot_index
    return None if scene.verdict.breaks(OWN_TERM, UP_TO_DATE) else found


def _indices(rows: Sequence[_Row], disputed: int, columns: int) -> list[int]:
    """Chooses at most `columns` indices. A 0 stands for those that are left out between two others."""
    longest = max(rows, key=lambda row: len(row.terms)).terms
    splits = (next((n for n, term in enumerate(row.terms) if 0 < term != longest[n] > 0), 0) for row in rows)
    marks = list(filter(None, (disputed, *(len(row.terms) - 1 for row in rows), *splits)))
    shown: list[int] = []
    for index in (mark + side * away for away in range(columns) for mark in marks for side in (-1, 1)):
        if 0 < index < len(longest) and index not in shown:
            chosen = sorted({index, *shown} - {0})
            wider = [n for each in chosen for n in ([each] if each - 1 in (0, *chosen) else [0, each])]
            shown = wider if len(wider) <= columns else shown
    return shown


def _boxes(row: _Row, indices: Sequence[int], cell: int) -> Text:
    held = list(takewhile(lambda index: index < len(row.terms), indices))
    if held and not held[-1] and max(held) == len(row.terms) - 1:
        held.pop()
    line = Text("│" if held else "")
    for index in held:
        term = row.terms[index]
        if not index:
            line.append(f"{'…':>{cell - 1}} ", "dim")
        elif term == _LACKING:
            line.append(f"{'✕':>{cell - 1}} ", WRONG)
        elif index <= row.snapshot:
            line.append(f"{term or '':▒>{cell - 1}}▒", "dim")
        else:
            line.append(f"{term or '?':>{cell - 1}} ", f"black on {_COLOURS[term % len(_COLOURS)]}" if term else "dim")
        line.append("┃" if index and index == row.commit else "│")
    return line


def _notes(scene: Scene, server: str) -> Iterator[str]:
    """Yields what the boxes do not show: what the server applied, offered or kept refusing."""
    verdict, is_accused = scene.verdict, server == _accused(scene)
    if verdict.breaks(UP_TO_DATE, OFFERS_ITS_LOG):
        for vote in scene.votes:
            events = vote.message.order, vote.reply and vote.reply.order
            if vote.message.source == server and verdict.blamed_event in events:
                yield f"asks for votes with index {vote.last_index} of term {vote.last_term} as its last entry"
    elif verdict.breaks(SAME_COMMAND):
        yield from _command(scene, server) if server in verdict.hosts else ()
    elif verdict.breaks(ON_A_MAJORITY, OWN_TERM):
        yield from [_copies(scene)] if is_accused else ()
    elif not scene.is_about_safety and (refusals := _refusals(scene.appends_to(server))):
        yield refusals
    elif not verdict.breaks(KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG, TERMS_RISE) and (
        server in verdict.hosts or not scene.host
    ):
        yield _applied(scene, server) + _consequence(scene, server)


def _consequence(scene: Scene, server: str) -> str:
    if scene.verdict.breaks(SNAPSHOT_STATE):
        return f", which does not hold the state at index {scene.index}"
    counts = (
        call for call in reversed(scene.trace.calls) if (call.host, call.name) == (server, "counter") and call.end
    )
    expected = f", after {scene.facts['increments']} increments" if "increments" in scene.facts else ""
    return next((f"; its counter is {words(call.result)}{expected}" for call in counts), "")


def _command(scene: Scene, server: str) -> Iterator[str]:
    arrived = (append for append in scene.appends_to(server) if append.accepted)
    sent = [words(command, 40) for append in arrived for index, command in append.commands if index == scene.index]
    for note in [note for note in scene.applied.get(server, ()) if note.value == scene.index][-2:]:
        yield f"{note.text} (at {seconds(note.at)})"
    if sent and server == scene.host:
        yield f"had acknowledged {sent[-1]} for that index"


def _copies(scene: Scene) -> str:
    index, logs = scene.index, scene.trace.logs_at(scene.trace.end)
    own = logs.get(scene.host, ([0], 0))[0][index : index + 1]
    others = (logs[name][0] for name in scene.cast if name != scene.host and name in logs)
    count = 1 + sum(bool(own) and terms[index : index + 1] == own for terms in others)
    entry = f" (term {own[0]})" if any(own) else ""
    return f"treats index {index}{entry} as committed; {count} of {len(scene.cast)} servers are known to have it"


def _refusals(appends: Sequence[Append]) -> str:
    """Folds the longest series of requests that a follower has refused to its latest leader into one phrase."""
    answered = [append for append in appends if append.reply is not None and append.reply_term == append.term]
    latest = (append for append in answered if append.term == answered[-1].term)
    series = [list(run) for is_accepted, run in groupby(latest, lambda append: append.accepted) if not is_accepted]
    if len(refused := max(series, key=len, default=[])) <= _FEW:
        return ""
    places = [str(place) for place, _ in groupby(append.previous for append in refused)]
    where = ", ".join(places if len(places) <= _FEW + 1 else [*places[:_FEW], "…", places[-1]])
    leader = host_title(refused[0].message.source)
    return f"refused {len(refused)} requests of {leader} in a row, with prev_log_index {where}"


def _applied(scene: Scene, server: str) -> str:
    """Lists what a server last handed to its service, as in "applied 1 to 9, then the snapshot of 5"."""
    parts: list[str] = []
    first = last = None
    for note in scene.notes(server, "apply", "snapshot", "boot"):
        if note.kind == "apply" and last is not None and note.value == last + 1:
            parts[-1] = f"applied {first} to {note.value}"
        elif note.kind == "apply":
            parts.append(f"applied {(first := note.value)}")
        elif note.kind == "snapshot" or note.value > 1:
            parts.append(f"applied a snapshot up to {note.value}" if note.kind == "snapshot" else "restarted")
        last = note.value if note.kind == "apply" and type(note.value) is int else None
    return ", then ".join(parts[-_FEW:]) or "applied nothing"
