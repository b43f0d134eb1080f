"""Chooses the findings, clues, data race and warning that the default report prints below its verdict.

A student believes what stands next to the verdict, so a remark is printed only if something links it to the failure.
`pytest -v` prints all of them.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import RULES, Verdict
from labrpc.wire.races import Access, Race
from tester.report.causes.chain import Finding, Link
from tester.report.causes.find_causes import Causes
from tester.report.clues.breaches import can_explain
from tester.report.clues.clue import Clue

__all__ = ["Remarks", "relevant_remarks"]

_MOST_FINDINGS = 2
_MOST_EVENTS = 3
"""How many events of a finding or a clue the story tells. The most telling ones come first."""
_ATTRIBUTE = re.compile(r"\.(\w+)")


class Remarks(NamedTuple):
    findings: Sequence[Finding] = ()
    clues: Sequence[Clue] = ()
    races: Sequence[Race] = ()
    warnings: Sequence[Verdict] = ()

    @property
    def events(self) -> list[int]:
        """The journal's numbers of the events that the best finding and the best clue mention."""
        named = [*(finding.events for finding in self.findings[:1]), *(clue.orders for clue in self.clues[:1])]
        return [event for events in named for event in events[:_MOST_EVENTS]]


def relevant_remarks(verdict: Verdict, causes: Causes, races: Sequence[Race], warnings: Sequence[Verdict]) -> Remarks:
    """Returns the remarks on a failed run. In each list, the best comes first."""
    findings = _findings(causes, verdict)
    clues = _clues(causes)
    named = {verdict.place, *(clue.place for clue in clues)}.union(*(finding.places for finding in findings))
    races = [race for race in races if _depends_on(causes, race)]
    warnings = [warning for warning in warnings if not (warning.place and warning.place in named)]
    return Remarks(findings, clues, races[:1], _ranked(warnings, causes, verdict)[:1])


def _findings(causes: Causes, verdict: Verdict) -> list[Finding]:
    certain = [finding for finding in causes.findings if finding.is_cause]
    news = [finding for finding in causes.findings if finding.places != {verdict.place}]
    return (certain or news)[:_MOST_FINDINGS]


def _clues(causes: Causes) -> Sequence[Clue]:
    if any(finding.is_cause for finding in causes.findings):
        return []
    # If the report shows no code, the clues are all that the student has.
    return causes.clues[:1] if causes.chain else causes.clues


def _depends_on(causes: Causes, race: Race) -> bool:
    """Whether the failure depends on a variable of `race`.

    That a shown call uses the variable is not enough, because nearly every call tests the server's role or term.
    """
    if causes.raised is not None:
        deciding, others = causes.raised._replace(lines=causes.raised.lines[-1:]), []
    elif causes.brief_chain:
        deciding, *others = causes.brief_chain
    else:
        return False
    # A call without an event, such as a loop that starts the senders, leaves the decision to those threads.
    acting = [deciding, *(call for call in others if call.event)]
    for access in _unlocked(race):
        if access.writes and _uses(deciding, race):
            return True
        # A read without the lock can mislead only the call that reads.
        if any(_makes(call, access, race) for call in acting):
            return True
    return False


def _unlocked(race: Race) -> list[Access]:
    return [race.first] if race.second.locks else [race.first, race.second]


def _makes(call: Link, access: Access, race: Race) -> bool:
    """Whether `call` makes `access`, or a similar one. A race names only one of the lines that lack the same lock."""
    if any(line.site == access.site for line in call.lines):
        return True
    return call.function.partition("(")[0] == access.function and _uses(call, race)


def _uses(call: Link, race: Race) -> bool:
    names = {variable.rpartition(".")[2] for variable in (race.variable, *race.others)}
    return any(name in names for line in call.lines for name in _ATTRIBUTE.findall(line.text))


def _ranked(warnings: Sequence[Verdict], causes: Causes, verdict: Verdict) -> list[Verdict]:
    """Returns the warnings that have the strongest kind of link to `verdict`."""
    about_a_field = [warning for warning in warnings if warning.facts.get("variable") in causes.variables]
    explaining = [warning for warning in warnings if can_explain(warning, verdict)]
    about_a_host = [warning for warning in warnings if _concerns(warning, verdict)]
    return about_a_field or explaining or about_a_host


def _concerns(warning: Verdict, verdict: Verdict) -> bool:
    """Whether `warning` may be about a host of `verdict`.

    The judge's warnings without hosts are about habits that cannot break safety. A warning about a line of code names
    only the first host that ran the line, but the same line may hold up a call on any host.
    """
    if warning.place and verdict.breaks(CALLS_RETURN):
        return True
    if not warning.hosts:
        return verdict.rule not in RULES or RULES[verdict.rule].kind != "safety"
    return not verdict.hosts or not set(warning.hosts).isdisjoint(verdict.hosts)
