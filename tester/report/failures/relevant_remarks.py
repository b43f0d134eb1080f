"""Chooses the findings, clues, data race and warning that the default report prints below its verdict.

A student believes what stands next to the verdict, so a remark is printed only if something links it to the failure.
`pytest -v` prints all of them.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import RULES, Verdict
from labrpc.hosts.code.watched_names import VARIABLES
from labrpc.wire.races import Race
from tester.report.causes.chain import Finding
from tester.report.clues.breaches import can_explain
from tester.report.clues.clue import Clue
from tester.report.failures.report import Report

__all__ = ["Remarks", "relevant_remarks"]

_MOST_FINDINGS = 2


class Remarks(NamedTuple):
    findings: Sequence[Finding]
    clues: Sequence[Clue]
    races: Sequence[Race]
    warnings: Sequence[Verdict]


def relevant_remarks(report: Report) -> Remarks:
    verdict, causes = report.verdict, report.causes
    assert verdict is not None
    certain = [finding for finding in causes.findings if finding.is_cause]
    news = [finding for finding in causes.findings if finding.places != {verdict.place}]
    findings = (certain or news)[:_MOST_FINDINGS]
    clues = [] if certain else causes.clues[:1] if causes.chain else causes.clues
    named = {verdict.place, *(clue.place for clue in clues), *(site for each in findings for site in each.places)}
    links = filter(None, (causes.raised, *causes.brief_chain))
    cited = named | {line.site for link in links for line in link.lines}
    # If the report shows no code, nothing can link a race to the verdict, or rule out such a link.
    races = [
        race
        for race in report.races
        if not (causes.chain or report.detail) or _is_linked(race, cited, causes.variables)
    ]
    warnings = [warning for warning in report.last_warnings if not (warning.place and warning.place in named)]
    about_a_field = [warning for warning in warnings if warning.facts.get("variable") in causes.variables]
    explaining = [warning for warning in warnings if can_explain(warning, verdict)]
    about_a_host = [warning for warning in warnings if _concerns(warning, verdict)]
    return Remarks(findings, clues, races[:1], (about_a_field or explaining or about_a_host)[:1])


def _is_linked(race: Race, cited: Collection[str], variables: Collection[str]) -> bool:
    """Whether the report shows the line that lacks the lock, or uses a variable which that line writes."""
    name = race.variable.rpartition(".")[2]
    return race.first.site in cited or (race.first.writes and VARIABLES.get(name, name) in variables)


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
