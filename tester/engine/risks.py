"""Finds out whether a run that has violated a rule has only risked harm. Such a run fails, but costs fewer points.

    the verdict's rule shows a risk --> repeat the run without such rules --> it passes: only a risk
                                                                          --> it fails: that failure is reported
                                                                          --> it does not finish: no points

A failure of the repetition may follow from the risk, or from a second bug. Nothing tells which, so no sentence claims
either. The answer is kept in the verdict's facts, so every stored result has it. A verdict without them costs all
points. These are the facts:

    risk                        what has come of the risk: "harmless", "harmful", "unfinished" or "subject"
    earlier_rule, earlier_text  the risk's rule and sentence, if the verdict is that of the repetition
    harm                        the repetition's sentence, if `risk` is "harmful". In older results, the verdict is
                                always that of the risk, so this fact is all that is known about the repetition.
"""

from __future__ import annotations

import contextlib
import dataclasses
import io
import warnings

from msgspec.structs import replace

from labrpc.base.verdict import RULES, Fact, Verdict
from tester.base.text import clauses
from tester.clusters.run import Run
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.engine.status import Status

IGNORE_RISKS_HELP = (
    "Let the run continue after a violation that is only a risk of harm, such as a vote that was not saved."
)

_HARMLESS, _HARMFUL, _UNFINISHED, _SUBJECT = "harmless", "harmful", "unfinished", "subject"


def may_earn_credit(made: Attempt) -> bool:
    """Whether a test that gives partial credit has failed by a risk."""
    return made.run.scope.gives_partial_credit and made.error is not None and _shows_a_risk(Verdict.of(made.error))


def assess_risk(made: Attempt, *, wall_s: float | None = None) -> None:
    """Finds out what has come of the risk of `made`, and adds the answer to its verdict.

    If the repetition fails, it takes the place of the run in `made`, because its failure sets the price. A run on the
    real clock cannot be repeated.

    Args:
        wall_s: the repetition's limit in seconds of real time. A test under pytest brings its own limit.
    """
    if made.error is None:
        return
    if made.run.plan.waives_risks:  # the user replays a repetition, whose report must be the same again
        if (risk := _first_waived_risk(made.run)) is not None:
            _note_earlier_risk(made, risk)
        return
    if not may_earn_credit(made) or made.run.options.is_real:
        return
    risk = Verdict.of(made.error)
    if risk.breaks(*made.run.scope.about):
        _add_facts(made, risk=_SUBJECT)
        return
    again = _repeat_without_risks(made, wall_s)
    outcome = _outcome(again, risk)
    if outcome == _HARMFUL:
        made.replace_by(again)
        _note_earlier_risk(made, risk)
    else:
        again.run.discard()
        _add_facts(made, risk=outcome)


def _repeat_without_risks(made: Attempt, wall_s: float | None) -> Attempt:
    spec = dataclasses.replace(made.spec, plan=dataclasses.replace(made.run.plan, waives_risks=True))
    with warnings.catch_warnings(action="ignore"), contextlib.redirect_stdout(io.StringIO()):
        return execute(spec, made.test, during=lambda _: interrupts.limits(wall_s=wall_s))


def _outcome(again: Attempt, risk: Verdict) -> str:
    """Says what the repetition `again` tells about `risk`. Any new failure counts as harmful here."""
    if again.status is Status.PASSED:
        return _HARMLESS
    if again.error is None or again.status is Status.HARNESS or isinstance(again.error, interrupts.TookTooLong):
        return _UNFINISHED
    # The judge has waived the rule, so the test itself has raised this verdict. Such a test is about the rule, too.
    if Verdict.of(again.error).rule == risk.rule:
        return _SUBJECT
    return _HARMFUL


def _first_waived_risk(run: Run) -> Verdict | None:
    """Returns the verdict that would have ended `run` if its plan did not waive risks."""
    for cluster in run.clusters:
        for name, verdict in cluster.coordinator.waived.items():
            if not run.scope.waiver(RULES[name]):
                return replace(verdict, text=cluster.coordinator.waived_texts[name])
    return None


def _note_earlier_risk(made: Attempt, risk: Verdict) -> None:
    """Adds to the verdict of `made` that the run has gone on after `risk`."""
    assert made.error is not None
    later = Verdict.of(made.error)
    _add_facts(made, earlier_rule=risk.rule, earlier_text=risk.text)
    if _shows_a_risk(later):  # a second risk can only have ended the run if the test is about it
        _add_facts(made, risk=_SUBJECT)
    else:
        _add_facts(made, risk=_HARMFUL, harm=later.text)


def _add_facts(made: Attempt, **facts: Fact) -> None:
    assert made.error is not None
    verdict = Verdict.of(made.error)
    vars(made.error)["verdict"] = replace(verdict, facts={**verdict.facts, **facts})


def _shows_a_risk(verdict: Verdict) -> bool:
    return verdict.rule in RULES and RULES[verdict.rule].shows == "risk"


def risk_of(verdict: Verdict | None) -> str:
    """Returns a word for what has come of the run's risk, or "" if that was not assessed."""
    return str(verdict.facts.get("risk", "")) if verdict else ""


def is_only_risk(verdict: Verdict | None) -> bool:
    return risk_of(verdict) == _HARMLESS


def earlier_rule(verdict: Verdict | None) -> str:
    """Returns the rule of the risk that the run went on after, or "". Replaying such a run needs --ignore-risks."""
    return str(verdict.facts.get("earlier_rule", "")) if verdict else ""


def earlier_sentence(verdict: Verdict | None) -> str:
    """Describes the risk that the run went on after. Returns "" if there was none."""
    if verdict is None or not earlier_rule(verdict):
        return ""
    fact = clauses(str(verdict.facts["earlier_text"]))[0]
    return f"the run also violated rule {earlier_rule(verdict)}: {fact.rstrip(';')}"


def cost_sentence(verdict: Verdict | None, risk_cost: float) -> str:
    """Says why a run with a risk loses the share `risk_cost` of its points, or all of them.

    Returns "" for other failures.
    """
    if verdict is None or risk_cost == 1:
        return ""
    outcome = risk_of(verdict)
    if outcome == _HARMLESS:
        return f"this violation led to no wrong result, so the run keeps {100 - 100 * risk_cost:.4g} % of its points"
    if outcome == _UNFINISHED:
        return (
            "the run earns nothing, because the tester repeated the run to see whether the violation does harm, and "
            "that second run did not finish"
        )
    if outcome == _SUBJECT:
        return "the run earns nothing, because it violates the rule that this test exists to check"
    if outcome == _HARMFUL and not earlier_rule(verdict):  # an older result, with the verdict of the risk
        return f"the run earns nothing, because it also fails later: {verdict.facts.get('harm')}"
    return ""
