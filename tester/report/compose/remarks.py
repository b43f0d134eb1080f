"""Chooses and orders the remarks, which are the sentences that a report prints below its verdict.

A student believes what stands next to the verdict, so the default report has a remark only if something links it to
the failure. `pytest -v` prints all of them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Literal, NamedTuple

from labrpc.base.code_rules import CALLS_RETURN, LOST_VALUE, NUMBER_IDENTITY, RPC_UNDER_LOCK
from labrpc.base.host_names import host_title
from labrpc.base.verdict import Verdict
from labrpc.machine.stdlib.futures import UNRETRIEVED
from labrpc.wire.races import Race
from tester.base.text import clauses, seconds
from tester.clusters.cluster import Cluster
from tester.engine.risks import earlier_rule
from tester.judge.data_races import describe
from tester.report.case import Case
from tester.report.causes.find_causes import Causes
from tester.report.causes.lasting_faults import obstacle
from tester.report.clues.breaches import can_explain
from tester.report.clues.clue import Clue
from tester.report.compose.evidence import Evidence
from tester.report.compose.relevant_races import deciding_race
from tester.report.topics import topic_of
from tester.trace.run_elements import RunTrace

_MOST_EVENTS = 3
"""How many events of a finding or a clue the story tells. The most telling ones come first."""


class Remark(NamedTuple):
    """A line such as "clue: …". `events` are the journal's numbers of the events that it mentions."""

    title: Literal["fault", "found", "clue", "warning"]
    text: str
    events: Sequence[int] = ()


def obstacles(trace: RunTrace, case: Case | None) -> list[Remark]:
    """Names a fault that is still in force, and an exception that nobody has seen. A run that passed has no `case`."""
    remarks = [Remark("fault", obstacle(case) if case else ""), Remark("clue", _unretrieved(trace))]
    return [remark for remark in remarks if remark.text]


def relevant_remarks(
    verdict: Verdict, causes: Causes, races: Sequence[Race], warnings: Sequence[Verdict]
) -> list[Remark]:
    """Returns the remarks that something links to `verdict`, and some mistakes that are certain. The best is first."""
    slips = [Remark("found", finding.text) for finding in causes.findings if finding.is_a_slip]
    held_locks = [warning for warning in warnings if warning.rule == RPC_UNDER_LOCK]
    linked = _linked_remarks(verdict, causes, races, [warning for warning in warnings if warning not in held_locks])
    if any(can_explain(warning, verdict) for warning in held_locks):
        return [*slips, *map(_remark_of, held_locks), *linked]
    return [*slips, *linked, *map(_remark_of, held_locks)]


def _linked_remarks(
    verdict: Verdict, causes: Causes, races: Sequence[Race], warnings: Sequence[Verdict]
) -> list[Remark]:
    findings = [finding for finding in causes.findings if not finding.is_a_slip]
    certain_findings = [finding for finding in findings if finding.is_cause]
    findings = certain_findings or [finding for finding in findings if finding.places != {verdict.place}]
    # If the report shows no code, the clues are all that the student has.
    clues = causes.clues[:1] if causes.chain else causes.clues
    # A certain finding has displaced all clues; see `find_causes`. Any other finding says less than a clue.
    remarks = [Remark("clue", clue.text, clue.orders) for clue in clues]
    remarks += [Remark("found", finding.text, finding.events) for finding in findings]
    if race := deciding_race(causes, races):
        remarks.append(Remark("clue", describe(race)))
    named_places = {verdict.place, *(clue.place for clue in clues)}.union(*(finding.places for finding in findings))
    warnings = [warning for warning in warnings if warning.place not in named_places - {""}]
    warnings = [warning for warning in warnings if not _repeats(warning, verdict)]
    return [*remarks, *map(_remark_of, _ranked(warnings, causes, verdict)[:1])]


def remarked_events(remarks: Sequence[Remark]) -> list[int]:
    """Returns the events that the story tells for the best finding and the best clue."""
    best_finding = [remark for remark in remarks if remark.title == "found" and remark.events][:1]
    best_clue = [remark for remark in remarks if remark.title == "clue"][:1]
    return [event for remark in (*best_finding, *best_clue) for event in remark.events[:_MOST_EVENTS]]


def untold_warnings(evidence: Evidence, cluster: Cluster, clues: Sequence[Clue]) -> tuple[list[str], list[Verdict]]:
    """Returns the texts of the earlier clusters' warnings, and the warnings of the last `cluster`.

    It leaves out those that one of `clues`, or the line about an earlier risk, already tells.
    """
    run = evidence.run
    told_texts = {clue.warning or clue.text for clue in clues}
    told_texts |= {waived.text for waived in run.waived if waived.rule == earlier_rule(evidence.verdict)}
    earlier_texts = [
        f"in cluster {number} of the test: {text}"
        for number, other in enumerate(run.clusters[:-1], 1)
        for text in other.coordinator.warnings
        if text not in told_texts
    ]
    return earlier_texts, [warning for warning in _warnings_of(cluster) if warning.text not in told_texts]


def _warnings_of(cluster: Cluster) -> list[Verdict]:
    coordinator = cluster.coordinator
    known = {each.text: each for each in (*coordinator.waived.values(), *coordinator.breaches, *coordinator.diagnosed)}
    return [known.get(text) or Verdict("", text) for text in coordinator.warnings]


def _unretrieved(trace: RunTrace) -> str:
    """Describes the most frequent exception that has stayed in its future. A retrieved one is no note any more."""
    notes = [note for note in trace.notes if note.kind == "annotate" and note.topic == UNRETRIEVED]
    for text, count in Counter(note.text for note in notes).most_common(1):
        first = next(note for note in notes if note.text == text)
        when = f"{f'{count} times, first ' if count > 1 else ''}on {host_title(first.host)} at {seconds(first.at)}"
        return (
            f"a task in a thread pool raised {text} ({when}), but your code never asked for the task's result, so the "
            "exception went unnoticed"
        )
    return ""


def _repeats(warning: Verdict, verdict: Verdict) -> bool:
    """Whether both blame the same server for the same event, which has broken two rules at once."""
    is_same_event = bool(warning.events) and warning.blamed_event == verdict.blamed_event
    return is_same_event and warning.hosts[:1] == verdict.hosts[:1]


def _remark_of(warning: Verdict) -> Remark:
    """Leaves out when the tester noticed the problem, and what it costs. `pytest -v` has both."""
    parts = (clause.strip().removesuffix(";") for clause in clauses(warning.text, 0))
    bookkeeping = "detected at ", f"rule {warning.rule} "
    return Remark("warning", "; ".join(part for part in parts if not part.startswith(bookkeeping)))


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
    if warning.rule in (LOST_VALUE, NUMBER_IDENTITY):  # these do their harm on other hosts too
        return True
    if not warning.hosts:
        return not topic_of(verdict).is_safety
    return not verdict.hosts or not set(warning.hosts).isdisjoint(verdict.hosts)
