"""Chooses the data races that may bear on a failure, and the one that is a clue to it."""

from __future__ import annotations

import re
from collections.abc import Sequence

from labrpc.wire.races import Access, Race
from tester.report.case import Case
from tester.report.causes.chain import Link
from tester.report.causes.find_causes import Causes
from tester.report.causes.influence import Influence
from tester.report.clues.relevance import Relevance
from tester.report.state.fields import TIMER

_NAME = re.compile(r"\w+")


def relevant_races(run: Case, races: Sequence[Race], failed_ns: int) -> list[Race]:
    """Returns the races that were seen before the failure, on a host that the verdict concerns.

    A race can corrupt any state, so it may explain any rule. But Raft is safe whenever its timers fire (§5.6).
    """
    relevance = Relevance(run)

    def is_relevant(race: Race) -> bool:
        if run.topic.is_rafts_safety and TIMER.search(race.variable.rpartition(".")[2]):
            return False
        return any(relevance.concerns(host) and at <= failed_ns for host, at in race.seen or [(race.host, 0)])

    return list(filter(is_relevant, races))


def deciding_race(causes: Causes, races: Sequence[Race]) -> Race | None:
    """Returns the race with the unlocked access on which the failure depends most directly, if it depends on any."""
    if causes.raised is not None:
        calls = [causes.raised._replace(lines=causes.raised.lines[-1:])]
    else:
        # A later call without an event, such as a loop that starts the senders, leaves the decision to those threads.
        calls = [*causes.brief_chain[:1], *(call for call in causes.brief_chain[1:] if call.event)]
    for statement in causes.influences:
        for race in races:
            if any(_is_near(access, race, statement, calls) for access in _unlocked_accesses(race, statement)):
                return _lost_update_of(race, races, causes.influences) or race
    return None


def _lost_update_of(nearest: Race, races: Sequence[Race], influences: Sequence[Influence]) -> Race | None:
    """Finds a read of the same variable that its function writes back later. A read after that only sees the damage."""
    sites = {site for statement in influences if statement.host == nearest.host for site in statement.sites}
    for race in races:
        read, write = sorted((race.first, race.second), key=lambda access: access.writes)
        is_an_update = not read.writes and read.function == write.function and read.line < write.line
        is_alike = (race.host, race.variable) == (nearest.host, nearest.variable)
        if is_alike and is_an_update and not read.locks and read.site in sites:
            return race
    return None


def _unlocked_accesses(race: Race, statement: Influence) -> list[Access]:
    """Returns the accesses of `race` that `statement` makes without the lock."""
    accesses = [race.first] if race.second.locks else [race.first, race.second]
    return [access for access in accesses if race.host == statement.host and access.site in statement.sites]


def _is_near(access: Access, race: Race, statement: Influence, calls: Sequence[Link]) -> bool:
    """Whether one of `calls` makes `access`, or uses what it writes.

    A more remote dependence means little, because nearly everything goes back to some test of the server's role.
    """
    lines = [line for call in calls if call.host == race.host for line in call.lines]
    sites = statement.sites | {f"{caller.file}:{caller.line}" for caller in access.callers}
    if any(line.site in sites for line in lines):
        return True
    field = race.variable.rpartition(".")[2].partition("[")[0]
    return access.writes and any(field in _NAME.findall(line.text) for line in lines)
