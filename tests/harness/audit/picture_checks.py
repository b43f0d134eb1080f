"""Reads the picture of the logs from its printed lines, and compares it with the witness or with the journal."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.designs import Log, State
from tests.harness.audit.failures import Failure
from tests.harness.audit.raw_journal import is_rounded
from tests.harness.audit.state_checks import describes, has_standing_at
from tests.harness.audit.subject_checks import TABLES

REAL_LOGS, SENT_ENTRIES, _STATE = "The logs at", "Entries sent or acknowledged by", "The state at"
_NAME = re.compile(r"  server (\S+)")
_EARLIER = re.compile(r"as it was before ([\d.]+) s")
_RESTARTED = "after a restart from its disk"
_STANDING = re.compile(r"follower|candidate|(not )?leader|term \S+|\w+ = \S+|down|paused")


@dataclass
class _Row:
    """`boxes` holds the text of each box by its index. A column "…" has the first index that it leaves out."""

    server: str
    boxes: dict[int, str] = field(default_factory=dict)
    commit: int = 0
    note: str = ""


def examine(failure: Failure, audit: Audit) -> None:
    picture = failure.report.picture
    if picture is None or picture.title.startswith(("The operations", *TABLES)):
        return
    moment = next(row.at for row in failure.report.story.events if row.is_failure)
    kind = picture.title.removesuffix(f" {moment / 1e9:.3f} s")
    is_known = kind in ((REAL_LOGS, SENT_ENTRIES, _STATE) if failure.report.recording else (SENT_ENTRIES,))
    audit.add(Check.PICTURE_TITLE, is_known, picture.title)
    if not is_known:
        return
    lines = [line.plain for line in picture.lines]
    rows = _rows("", lines) if kind == _STATE else _rows(lines[0], lines[1:])
    for row in rows:
        if row.note.startswith(_RESTARTED):
            _examine_copy(row, failure.witness.copies.get(row.server), audit)
            continue
        audit.add(Check.PICTURE_NOTE, _is_true_note(failure, row, moment), row)
        if kind == REAL_LOGS:
            _examine_log(failure, row, moment, audit, shows_commits=any(other.commit for other in rows))
        elif kind == SENT_ENTRIES and failure.report.trace.is_whole:
            audit.add(Check.SENT_ENTRIES, _shows_sent_entries(failure, row, moment), row)


# ------------------------------------------------------------------ reading the lines


def _rows(heads: str, lines: list[str]) -> list[_Row]:
    left = max(name.end() for name in map(_NAME.match, lines) if name)
    rows: list[_Row] = []
    for line in lines:
        name = _NAME.match(line)
        if not name and line[:left].strip():  # the legend
            break
        row = _row(name[1] if name else rows[-1].server, heads[left:], line[left:])
        # A row with an empty log has no boxes, just like the second line of a long note.
        begins_a_row = name or row.note.startswith(_RESTARTED) or _EARLIER.fullmatch(rows[-1].note)
        if begins_a_row or any(row.boxes.values()):
            rows.append(row)
        else:
            rows[-1].note += f" {row.note}"
    return rows


def _row(server: str, heads: str, line: str) -> _Row:
    row = _Row(server)
    start = index = 0
    for head in re.finditer(r"\d+|…", heads):
        index = index + 1 if head[0] == "…" else int(head[0])
        end = head.end() + 1
        row.boxes[index] = line[start:end].replace(" ", "")
        if line[end:].startswith("┃"):
            row.commit = index
        start = end + 1
    row.note = line[start:].strip()
    return row


def _standings(row: _Row) -> list[str]:
    return [part for part in re.split("[,;:] ", row.note) if _STANDING.fullmatch(part)]


# ------------------------------------------------------------------ the checks


def _examine_copy(row: _Row, copy: State | None, audit: Audit) -> None:
    holds = copy is not None and _shows(row, copy.log) and all(describes(text, copy) for text in _standings(row))
    audit.add(Check.RESTARTED_COPY, holds, (row, copy))


def _examine_log(failure: Failure, row: _Row, moment: int, audit: Audit, *, shows_commits: bool) -> None:
    if said := _EARLIER.match(row.note):
        logs = [span.state.log for span in failure.witness.spans[row.server] if is_rounded(span.until / 1e9, said[1])]
        audit.add(Check.EARLIER_LOG, any(_shows(row, log) for log in logs), (row, logs))
    elif "log unknown" not in row.note:
        states = failure.witness.states(row.server, moment)
        audit.add(Check.BOXES, any(_shows(row, state.log) for state in states), (row, states))
        said = re.search(r"commit index (-?\d+)", row.note)
        if said or shows_commits:
            commit = int(said[1]) if said else row.commit
            audit.add(Check.COMMIT_MARK, any(state.commit == commit for state in states), (row, states))


def _shows(row: _Row, log: Log) -> bool:
    if not row.boxes or "log unknown" in row.note:
        return True
    for index, box in row.boxes.items():
        if index > log.last:
            true_boxes = {"", "×", "…"} if "×" in row.boxes.values() else {""}
        else:
            true_boxes = {"…", str(log.term_at(index))}
        if index <= log.compacted:
            true_boxes.add("()")
        if box not in true_boxes:
            return False
    return log.last <= max(row.boxes)


def _shows_sent_entries(failure: Failure, row: _Row, moment: int) -> bool:
    entries = failure.deeds.until(row.server, "vouches for", moment)
    term_by_index = {index: str(term) for index, term in entries if term > 0}
    is_true = all((box or "?") in ("…", term_by_index.get(index, "?")) for index, box in row.boxes.items())
    return is_true and not row.commit


def _is_true_note(failure: Failure, row: _Row, moment: int) -> bool:
    applied_indices = set(failure.deeds.until(row.server, "applies", moment))
    if "applied nothing" in row.note and applied_indices:
        return False
    for first, last in re.findall(r"(?:applie[sd](?: index)?|a snapshot up to) (\d+)(?:–(\d+))?", row.note):
        if not applied_indices.issuperset(range(int(first), int(last or first) + 1)):
            return False
    if said := re.search(r"acknowledged index (\d+)", row.note):
        entries = failure.deeds.until(row.server, "vouches for", moment)
        if all(index < int(said[1]) for index, _ in entries):
            return False
    return all(has_standing_at(failure, row.server, moment, text) for text in _standings(row))
