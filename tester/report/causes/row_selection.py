"""Chooses which rows of a run the terminal timeline shows. event_rows.py makes the rows, and explains their weights.

The timeline calls three functions, in this order:

    single_out  marks the rows that the verdict refers to, so that they are not hidden
    between     filters the rows by time, host and weight, and merges similar rows that are almost simultaneous
    near        picks the rows that best explain the failure and fit on the screen, and folds repetitions into one row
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
    "merged",
    "names",
    "near",
    "quieten_groups",
    "quieten_raft",
    "rows_of_events",
    "single_out",
]

_MERGED_NS = 10_000_000
_MERGED_ROWS = 4
"""Two rows are merged only if they are at most `_MERGED_NS` apart in time, and `_MERGED_ROWS` apart in the list."""

_MOST_ASIDE = 4
"""The most routine messages that `single_out` reveals for one server."""

_AFTER = 6
"""The most rows that `near` shows after the time of the failure, not counting rows that the verdict refers to."""

_PRINTED_ROWS = 12
"""The most rows of the servers' `print` output in a timeline that is too long. More would crowd out the events."""

_DURATION = re.compile(r"\b(after|for) \d+\.\d{3} s\b")
"""Matches a duration in a row's text. Rows that differ only in a duration count as repetitions of each other."""


@dataclass(frozen=True)
class Gap:
    """A placeholder for `count` hidden rows, whose times lie between `start` and `end`, in ns."""

    count: int
    start: int
    end: int


def names(verdict: Verdict | None, row: Row) -> bool:
    """Whether `verdict` refers to `row`.

    It does if the row shows one of `verdict.events`. A row that is not routine also counts in these cases:

    - The row is about the shard that the verdict names.
    - The row involves one of `verdict.hosts`, and covers the log index `verdict.index`. If the verdict has no index,
      the row must have `verdict.term` instead. Rows about lost messages do not count.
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
    """Returns the rows from `start` to `end` (ns, inclusive). Similar rows that are almost simultaneous are merged.

    Args:
        full: whether to include routine rows, such as heartbeats.
        hosts: if not empty, a row is included only if its actor or one of its targets is among these hosts. Rows of
            faults, such as a partition, are included whichever hosts they affect.
    """
    found = (
        row
        for row in rows
        if (full or row.weight > ROUTINE)
        and start <= row.at
        and (end is None or row.at <= end)
        and (not hosts or not row.actor or not {row.actor, *row.targets}.isdisjoint(hosts))
    )
    return merged(found)


def quieten_groups(rows: Iterable[Row], verdict: Verdict | None) -> None:
    """In a sharded service, hides the elections and the replication within each group by marking the rows routine.

    Rows about a new leader stay visible. So do all rows of the group that the verdict blames.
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
    """If the verdict is about a service's wrong result, hides Raft's elections and replication by marking them routine.

    Rows that affect the service stay visible: snapshots, new leaders, and applied commands that may bear on the
    verdict.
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
    """Returns the rows that show `events`, which are numbers in the journal. The rows are in the order of `events`.

    They are followed by the rows of related crashes and restarts, the latest first. A crash or restart is related if it
    happened between the first and the last event, on a host that acts in one of the events.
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
    """Sets `cited` on the rows of the verdict's events, and makes them visible even if they are routine.

    Other routine messages may explain a failure too. For example, a server may vote twice in a term because a heartbeat
    made it forget its first vote. So for each server in the verdict, this finds the last two of its rows that the
    verdict refers to. Messages that reached the server between these two rows become visible too.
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
    rows: Sequence[Row],
    *,
    most: int,
    focus: int | None = None,
    verdict: Verdict | None = None,
    loops: bool = False,
    kept: Collection[int] = (),
) -> list[Row | Gap]:
    """Chooses at most `most` rows to show, and puts a `Gap` in place of the others.

    It chooses the rows just before and after `focus`, the rows that `verdict` refers to (cited rows), and earlier key
    rows such as crashes. Rows that differ only in their time are folded into one, unless a cited or key row lies
    between them.

    Args:
        rows: the result of `between`.
        focus: the time of the failure in ns, or None for the end of the run.
        loops: whether to fold repeated sequences of rows too, so that A B A B becomes A B. The sequence ends at the
            first row that has never occurred before.
        kept: the numbers of events whose rows are chosen even if that exceeds `most`.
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
    chosen.update(later, (number for number, row in enumerate(rows) if row.order in kept))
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
    """Yields the indices of the last `most` rows, backwards. At most `_PRINTED_ROWS` of them are `print` output."""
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
    """Earlier rows into which a repetition can be folded.

    The key is the actor, or with `loops` (actor, text, targets).
    """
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


def merged(rows: Iterable[Row]) -> list[Row]:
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
    """Merges `row` into `earlier` if both show the same action by the same host. Returns whether it did."""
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
