"""Declares the rule against data races, and formats the reports of races."""

from __future__ import annotations

from collections.abc import Sequence

from labrpc.base.thread_names import thread_title
from labrpc.base.verdict import Rule, Verdict
from labrpc.wire.races import Access, Race
from tester.base.text import some

NO_RACE = Rule(
    "no-race",
    "If two threads use a variable and one of them changes it, a lock or some other synchronisation makes "
    "one access happen before the other. This rule is checked only with `--race`.",
    kind="safety",
    observes="How the threads access variables and how they synchronise.",
    infers="That two accesses to a variable could overlap if the threads were scheduled differently. A possible "
    "overlap fails a test only with `--race`.",
)
"""Facts: the `variable`, the `function` that lacks the lock, the lock (`guard`), and the `count` of reported races."""

_MOST_OTHERS = 6


def verdict_on(races: Sequence[Race]) -> Verdict:
    """Returns the verdict on the first of `races`. Its text describes all of them."""
    race, text = races[0], "\n".join([*map(describe, races), "mark a deliberate race with the comment `# race: ok`"])
    access = race.first
    return NO_RACE.broken(
        text,
        race.host,
        place=access.site,
        variable=race.variable,
        function=access.function,
        guard=race.guard,
        count=len(races),
    )


def describe(race: Race) -> str:
    """Formats `race` as a sentence, followed by an indented line for each access."""
    who = "raftlab reads it" if race.first.by_lab else f"{race.first.function} uses it"
    why = f"{who} without {race.guard}, which guards the variable elsewhere" if race.guard else "no lock guards it"
    lines = [f"data race on {race.variable}: {why}", *_lines(race.first), *_lines(race.second, callers=not race.guard)]
    if race.others:
        lines.append(f"likewise {some(race.others, _MOST_OTHERS)}")
    return "\n  ".join(lines)


def _lines(access: Access, *, callers: bool = True) -> list[str]:
    place = f"{access.function} at {access.site}" if access.file else thread_title(access.function)
    if access.by_lab:
        return [f"read by raftlab while sending a result of {place}; return a copy"]
    held = " and ".join(access.locks) or "no lock"
    calls = (f"  called by {caller.function} at {caller.file}:{caller.line}" for caller in access.callers if callers)
    return [f"{'write' if access.writes else 'read'} in {place}, holding {held}", *calls]
