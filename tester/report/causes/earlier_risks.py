"""Adds the code of an earlier risk to the report of a run that has gone on after that risk.

    a follower cuts its log --> it votes for a shorter log (a risk) --> two servers apply different commands

The servers of the last step may all act correctly, so no dependence leads from there to the mistake. But the failure
may also come from a second bug. So its own calls always stay, and a risk of an unrelated kind adds nothing.
"""

from __future__ import annotations

from collections.abc import Iterable

from labrpc.analysis.recording.host import Recorder
from labrpc.base.host_names import is_clerk
from labrpc.base.verdict import Verdict
from tester.judge.answers import NEWER_TERM
from tester.judge.commitment import COMMIT_AFTER_CHECK, ON_A_MAJORITY, OWN_TERM
from tester.judge.elections import MAJORITY, ONE_VOTE
from tester.judge.following import CONSISTENCY_CHECK, KEEPS_ACKNOWLEDGED, KEEPS_ITS_LOG
from tester.judge.linearizability import LINEARIZABLE
from tester.judge.recoverable import RECOVERABLE
from tester.judge.saved_first import ENTRIES_SAVED, OWN_VOTE_SAVED, TERM_SAVED, VOTE_SAVED
from tester.judge.up_to_date import UP_TO_DATE
from tester.report.case import Case
from tester.report.causes.find_causes import Causes, find_causes
from tester.report.topics import DIVERGED, FALSE_LEADER, STALLED, topic_of

_MOST_CALLS = 2

_OF_VOTES = ONE_VOTE, MAJORITY, NEWER_TERM, TERM_SAVED, VOTE_SAVED, OWN_VOTE_SAVED
_OF_ENTRIES = ENTRIES_SAVED, ON_A_MAJORITY, OWN_TERM, CONSISTENCY_CHECK, KEEPS_ITS_LOG, KEEPS_ACKNOWLEDGED, UP_TO_DATE
_AFTER_LOST_ENTRIES = *_OF_ENTRIES, COMMIT_AFTER_CHECK, RECOVERABLE, *DIVERGED, *STALLED, LINEARIZABLE


def related_risk(risks: Iterable[Verdict], verdict: Verdict) -> Verdict | None:
    """Returns the first of `risks` whose kind can lead to `verdict`."""
    return next((risk for risk in risks if risk.events and _can_lead_to(risk, verdict)), None)


def _can_lead_to(risk: Verdict, verdict: Verdict) -> bool:
    if risk.breaks(*_OF_ENTRIES) or risk.facts.get("lost") == "entries":
        return verdict.breaks(*_AFTER_LOST_ENTRIES)
    # A lost vote makes logs diverge only by way of two leaders in one term, which ends the run first.
    if risk.breaks(*_OF_VOTES, RECOVERABLE):
        return verdict.breaks(*_OF_VOTES, *FALSE_LEADER)
    # The other risks are those of the services.
    topic = topic_of(verdict)
    return topic.is_safety and not topic.is_of_raft


def with_code_of(risk: Verdict, case: Case, causes: Causes, recorder: Recorder) -> Causes:
    """Returns the `causes` of `case`, with the first calls behind `risk`.

    They come first if both verdicts are about the same entry or election, and otherwise last.
    """
    if risk.blamed_event < min(recorder.recording.origins, default=0):  # only the end of a long run is recorded
        return causes
    verdict = case.verdict
    earlier = find_causes(Case(case.trace, risk), (), recorder)
    blamed_sites = {link.site for link in causes.brief_chain if is_clerk(link.host) and link.host in verdict.hosts}
    if any(link.site in blamed_sites for link in earlier.brief_chain[:1]):
        return causes  # the report shows this function of the clerk already, where it has done harm
    shown = {(link.host, link.at, link.site) for link in causes.brief_chain}
    pairs = zip(earlier.chain, earlier.brief_chain[:_MOST_CALLS], strict=False)
    new = [(whole, brief) for whole, brief in pairs if (brief.host, brief.at, brief.site) not in shown]
    place = 0 if _has_the_same_subject(risk, verdict) else len(causes.brief_chain)
    chain, brief_chain = list(causes.chain), list(causes.brief_chain)
    chain[place:place] = (whole for whole, _ in new)
    brief_chain[place:place] = (brief._replace(failing_site="") for _, brief in new)  # the run went on
    # The last writes of the risk belong to all of its calls, so they fit only if the report shows all of them.
    if new and place == 0 and len(earlier.brief_chain) <= _MOST_CALLS:
        causes = causes._replace(last_writes=earlier.last_writes)
    return causes._replace(
        chain=chain,
        brief_chain=brief_chain,
        deciding={*causes.deciding, *earlier.deciding},
        influences=[*causes.influences, *earlier.influences],
    )


def _has_the_same_subject(risk: Verdict, verdict: Verdict) -> bool:
    """A risk names the last entry that is in danger, which puts the entries before it in doubt too."""
    if risk.index and verdict.index:
        return verdict.index <= risk.index
    return bool(risk.term) and risk.term == verdict.term
