"""Chooses the findings, clues, data race and warning that the default report prints below its verdict.

A student believes what stands next to the verdict, so a remark is printed only if something links it to the failure.
`pytest -v` prints all of them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from labrpc.base.code_rules import CALLS_RETURN, LOST_VALUE
from labrpc.base.verdict import Verdict
from labrpc.wire.races import Race
from tester.base.text import clauses
from tester.judge.data_races import describe
from tester.report.causes.chain import Finding
from tester.report.causes.find_causes import Causes
from tester.report.clues.breaches import can_explain
from tester.report.clues.clue import Clue
from tester.report.failures.deciding_race import deciding_race
from tester.report.topics import topic_of

__all__ = ["Remarks", "relevant_remarks"]

_MOST_FINDINGS = 2
_MOST_EVENTS = 3
"""How many events of a finding or a clue the story tells. The most telling ones come first."""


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

    def titled(self) -> list[tuple[str, str]]:
        """Returns the title and the text of each remark. The best comes first."""
        return [
            *(("found", finding.text) for finding in self.findings if finding.is_cause),
            *(("clue", clue.text) for clue in self.clues),
            *(("found", finding.text) for finding in self.findings if not finding.is_cause),
            *(("clue", describe(race)) for race in self.races),
            *(("warning", _without_bookkeeping(warning)) for warning in self.warnings),
        ]


def relevant_remarks(verdict: Verdict, causes: Causes, races: Sequence[Race], warnings: Sequence[Verdict]) -> Remarks:
    """Returns the remarks on a failed run. In each list, the best comes first."""
    findings = _findings(causes, verdict)
    clues = _clues(causes)
    named = {verdict.place, *(clue.place for clue in clues)}.union(*(finding.places for finding in findings))
    race = deciding_race(causes, races)
    warnings = [warning for warning in warnings if not (warning.place and warning.place in named)]
    warnings = [warning for warning in warnings if not _repeats(warning, verdict)]
    return Remarks(findings, clues, [race] if race else [], _ranked(warnings, causes, verdict)[:1])


def _findings(causes: Causes, verdict: Verdict) -> list[Finding]:
    certain = [finding for finding in causes.findings if finding.is_cause]
    news = [finding for finding in causes.findings if finding.places != {verdict.place}]
    return (certain or news)[:_MOST_FINDINGS]


def _clues(causes: Causes) -> Sequence[Clue]:
    if any(finding.is_cause for finding in causes.findings):
        return []
    # If the report shows no code, the clues are all that the student has.
    return causes.clues[:1] if causes.chain else causes.clues


def _repeats(warning: Verdict, verdict: Verdict) -> bool:
    """Whether both blame the same server for the same event, which has broken two rules at once."""
    is_same_event = bool(warning.events) and warning.blamed_event == verdict.blamed_event
    return is_same_event and warning.hosts[:1] == verdict.hosts[:1]


def _without_bookkeeping(warning: Verdict) -> str:
    """Leaves out when the tester noticed the problem, and what it costs. `pytest -v` has both."""
    parts = (clause.strip().removesuffix(";") for clause in clauses(warning.text, 0))
    return "; ".join(part for part in parts if not part.startswith(("detected at ", f"rule {warning.rule} ")))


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
    if warning.rule == LOST_VALUE:  # it names the sender, but the harm is done at the receiver
        return True
    if not warning.hosts:
        return not topic_of(verdict).is_safety
    return not verdict.hosts or not set(warning.hosts).isdisjoint(verdict.hosts)
