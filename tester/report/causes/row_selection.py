"""Chooses the rows that the terminal timeline shows: those that led to the failure, and those that the verdict names.

all rows --single_out--> those that the verdict names are marked
         --between-----> the rows of a period and of some hosts, with simultaneous rows merged
         --near--------> the rows worth showing, with repetitions folded into one row
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from labrpc.base.host_names import group_of, is_clerk
from labrpc.base.verdict import RULES, Verdict
from tester.judge.graded_rules import DISTINCT_RESULTS, OWN_RESULT, RIGHT_COUNT
from tester.report.causes.event_rows import DETAIL, KEY, ROUTINE, Row

__all__ = [
    "Gap",
    "between",
    "is_about_a_result",
    "names",
    "near",
    "quieten_groups",
    "quieten_raft",
    "rows_of_events",
    "single_out",
]

_MERGED_NS = 10_000_000
_MERGED_ROWS = 4
"""Two rows of one kind can be merged only if they are at most `_MERGED_NS` and `_MERGED_ROWS` apart."""

_MOST_ASIDE = 4
"""How many routine messages are shown between two rows that the verdict names."""

_AFTER = 6
"""How many rows after the focus are shown."""

_PRINTED_ROWS = 12
"""If not all rows fit, at most this many show the servers' printed output, so that it does not crowd out events."""

_DURATION = re.compile(r"\b(after|for) \d+\.\d{3} s\b")
"""Matches durations, which are ignored when rows are compared for folding."""


@dataclass(frozen=True)
class Gap:
    """Stands for `count` rows between `start` and `end` ns that are not shown."""

    count: int
    start: int
    end: int


def names(verdict: Verdict | None, row: Row) -> bool:
    """Whether `verdict` refers to `row`.

    A verdict refers to the rows of its events and of its shard. It also refers to a row about one of its hosts, if the
    row covers the verdict's log index. If the verdict has no index, the terms are compared instead.
    """
    if verdict is None:
        return False
    if row.order in verdict.events:
        return True
    if row.weight == ROUTINE:
        return False
    if row.shard is not None and row.shard == verdict.facts.get("shard"):
        return True
    if row.lost or {row.actor, *row.targets}.isdisjoint(verdict.hosts):
        return False
    if verdict.index is not None:
        return row.span is not None and row.span[0] <= verdict.index <= row.span[1]
    return row.term is not None and row.term == verdict.term


def between(
    rows: Iterable[Row], *, full: bool = False, start: int = 0, end: int | None = None, hosts: Collection[str] = ()
) -> list[Row]:
    """Returns the rows from `start` to `end` (ns, inclusive), with repetitions merged.

    Args:
        full: whether to include routine rows.
        hosts: if given, only faults and rows about these hosts are included.
    """
    found = (
        row
        for row in rows
        if (full or row.weight > ROUTINE)
        and start <= row.at
        and (end is None or row.at <= end)
        and (not hosts or not row.actor or not {row.actor, *row.targets}.isdisjoint(hosts))
    )
    return _merged(found)


def quieten_groups(rows: Iterable[Row], verdict: Verdict | None) -> None:
    """Marks the Raft rows of shard groups as routine.

    New leaders, and the group that the verdict blames, stay visible.
    """
    blamed = None if verdict is None else verdict.facts.get("group")
    for row in rows:
        is_rafts = row.weight == DETAIL and (row.term is not None or row.span is not None)
        if is_rafts and group_of(row.actor) not in ("", blamed):
            row.weight = ROUTINE


def is_about_a_result(verdict: Verdict) -> bool:
    """Whether the verdict is about a wrong result of a service.

    Raft is then an unlikely cause, because a mistake in Raft would have broken one of Raft's rules first.
    """
    is_safety = verdict.rule in RULES and RULES[verdict.rule].kind == "safety"
    is_of_clerks = is_safety and any(map(is_clerk, verdict.hosts))
    return is_of_clerks or verdict.breaks(DISTINCT_RESULTS, OWN_RESULT, RIGHT_COUNT)


def quieten_raft(rows: Iterable[Row], verdict: Verdict) -> None:
    """Marks elections and replication as routine if the verdict is about a service's wrong result.

    Rows that affect the service stay visible: snapshots, new leaders, and commands that the verdict may be about.
    """
    if not is_about_a_result(verdict):
        return
    is_of_clerks = any(map(is_clerk, verdict.hosts))
    for row in rows:
        if row.cited or row.kind == "snapshot" or (row.term is None and row.span is None):
            continue
        if row.weight == KEY:
            row.weight = DETAIL
        elif row.kind != "apply" or (is_of_clerks and not names(verdict, row)):
            row.weight = ROUTINE


def rows_of_events(rows: Sequence[Row], events: Sequence[int]) -> list[Row]:
    """Returns the rows of `events`, in that order, followed by related crashes and restarts, the latest first.

    A crash or restart is related if it hit the host of one of these rows, between the first and the last event.
    """
    by_event = {row.arrival: row for row in rows if row.arrival} | {row.order: row for row in reversed(rows)}
    by_event |= {row.order: row for row in rows if row.kind == "apply"}  # an apply's row wins over its commit's
    chosen = {row.order: row for number in events if number and (row := by_event.get(number))}
    hosts, first, last = {row.actor for row in chosen.values()}, min(chosen, default=0), max(chosen, default=0)
    for row in reversed(rows):
        if row.kind in ("crash", "boot") and row.weight == KEY and row.actor in hosts and first < row.order < last:
            chosen.setdefault(row.order, row)
    return list(chosen.values())


def single_out(rows: Sequence[Row], verdict: Verdict) -> None:
    """Marks the events that the verdict names, and shows them even if they are routine.

    Routine messages may explain a failure too. For example, a server may vote twice in a term because a heartbeat made
    it forget the first vote. So this takes each server's last two rows that the verdict names, and also shows the
    messages that reached the server between them.
    """
    for row in rows:
        if row.order in verdict.events:
            row.cited, row.weight = True, max(row.weight, DETAIL)
    if verdict.term is None and verdict.index is None:
        return
    named = [row for row in rows if names(verdict, row)]  # computed first, because the loop below changes weights
    for server in verdict.hosts:
        orders = [row.order for row in named if row.actor == server]
        if len(orders) < 2 or is_clerk(server):
            continue
        first, last = orders[-2:]
        between = [
            row
            for row in rows
            if row.weight == ROUTINE and server in row.targets and row.arrival and first < row.arrival < last
        ]
        for row in between[-_MOST_ASIDE:]:
            row.weight = DETAIL


def near(
    rows: Sequence[Row], *, most: int, focus: int | None = None, verdict: Verdict | None = None, loops: bool = False
) -> list[Row | Gap]:
    """Chooses at most `most` rows: the rows that led up to `focus`, the cited rows, and earlier key rows.

    Rows that differ only in their time are folded into one, unless a cited or key row lies between them.

    Args:
        rows: the result of `between`. Rows that are left out are replaced by a `Gap`.
        focus: a time in ns, or None for the end of the run.
        loops: whether to fold a repeating sequence too, such as A B A B. A row that has not occurred before ends it.
    """
    for row in rows:
        row.cited = row.cited or names(verdict, row)
    rows = _folded(rows, loops)
    place = len(rows) if focus is None else bisect_right(rows, focus, key=lambda row: row.at)
    stop = min(len(rows), place + min(_AFTER, most // 2))
    later = [number for number in range(stop, len(rows)) if rows[number].cited][: most // 3]
    most -= len(later)
    if stop <= most:
        chosen = set(range(stop))
    else:
        chosen = set(_latest(rows[:stop], most * 2 // 3))
        early = range(min(chosen) - 1, -1, -1)
        worth = [number for number in early if rows[number].cited]
        worth += [number for number in early if rows[number].weight == KEY and not rows[number].cited]
        chosen.update(worth[: most - len(chosen)])
    chosen.update(later)
    shown: list[Row | Gap] = []
    hidden: list[Row] = []
    for number, row in enumerate(rows):
        if number not in chosen:
            hidden.append(row)
            continue
        shown += _gap(hidden)
        hidden = []
        shown.append(row)
    return [*shown, *_gap(hidden)]


def _latest(rows: Sequence[Row], most: int) -> Iterator[int]:
    """Yields the indices of the last `most` rows, backwards. Printed lines beyond `_PRINTED_ROWS` are skipped."""
    printed = 0
    for number in range(len(rows) - 1, -1, -1):
        printed += rows[number].kind == "print"
        if rows[number].kind != "print" or printed <= _PRINTED_ROWS:
            yield number
            most -= 1
        if not most:
            return


def _folded(rows: Iterable[Row], loops: bool) -> list[Row]:
    folded: list[Row] = []
    seen: set[object] = set()
    latest: dict[object, Row] = {}
    """The rows that a repetition can be folded into, by actor. With `loops`, the key includes text and targets."""
    for row in rows:
        if row.cited or row.weight == KEY:
            latest.clear()
            folded.append(row)
            continue
        key = (row.actor, row.text, row.targets) if loops else row.actor
        if loops and key not in seen:
            seen.add(key)
            latest.clear()
        before = latest.get(key)
        if before is not None and _is_like(before, row):
            before.times += row.times
            before.until = row.at
            continue
        latest[key] = row = replace(row)
        folded.append(row)
    return folded


def _is_like(row: Row, other: Row) -> bool:
    if (row.kind, row.targets, row.span) != (other.kind, other.targets, other.span):
        return False
    return _DURATION.sub("", row.text) == _DURATION.sub("", other.text)


def _gap(rows: Sequence[Row]) -> Sequence[Row | Gap]:
    """Returns a gap in place of `rows`. A single row is kept, since a gap would take as much room."""
    return [Gap(len(rows), rows[0].at, rows[-1].at)] if len(rows) > 1 else rows


def _merged(rows: Iterable[Row]) -> list[Row]:
    merged: list[Row] = []
    for row in rows:
        if row.cited:
            merged.append(replace(row))
            continue
        # A merged row is shown at its first event. So applies and commits are merged only with the row directly before
        # them. Otherwise index 7 could be shown as applied before the append that brought it.
        most = 1 if row.kind in ("apply", "commit") else _MERGED_ROWS
        for earlier in merged[-1 : -most - 1 : -1]:
            if row.at - earlier.at <= _MERGED_NS and _try_merge(earlier, row):
                break
        else:
            merged.append(replace(row))
    return merged


def _try_merge(earlier: Row, row: Row) -> bool:
    """Merges `row` into `earlier` if their texts allow it. Returns whether it did."""
    if earlier.cited or earlier.actor != row.actor or earlier.kind != row.kind:
        return False
    if row.kind in ("apply", "commit") and earlier.span and row.span and earlier.span[1] + 1 == row.span[0]:
        earlier.text = "applies {span}" if row.kind == "apply" else earlier.text
        earlier.span = earlier.span[0], row.span[1]
    elif row.targets and row.text == earlier.text and row.span == earlier.span and not row.kind.startswith("reply"):
        if row.targets[0] in earlier.targets:
            earlier.times += 1
        else:
            earlier.targets = *earlier.targets, *row.targets
            if not row.actor:
                earlier.order = row.order  # faults: the lanes show the state after the last of them
    elif row.kind and row.text == earlier.text and row.span == earlier.span and row.targets == earlier.targets:
        earlier.times += 1
    else:
        return False
    return True
