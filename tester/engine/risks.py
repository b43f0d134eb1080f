"""Finds out whether a run that has violated a rule has only risked harm. Such a run fails, but costs fewer points.

    the verdict's rule shows a risk --> repeat the run without such rules --> it passes: only a risk
                                                                          --> it fails, or does not finish: harm

The answer is kept in the verdict's facts, so every stored result has it. A verdict without them costs all points.
"""

from __future__ import annotations

import contextlib
import dataclasses
import io
import warnings

from msgspec.structs import replace

from labrpc.base.verdict import RULES, Fact, Verdict
from tester.engine import interrupts
from tester.engine.attempt import Attempt, execute
from tester.engine.status import Status

__all__ = ["assess_risk", "cost_sentence", "is_only_risk", "may_earn_credit", "risk_of"]

_HARMLESS, _HARMFUL, _UNFINISHED, _SUBJECT = "harmless", "harmful", "unfinished", "subject"
"""The values of the fact `risk`. For a harmful risk, the fact `harm` is the text of the repetition's verdict."""


def may_earn_credit(made: Attempt) -> bool:
    """Whether a test that gives partial credit has failed by a risk."""
    return made.run.scope.gives_partial_credit and made.error is not None and _shows_a_risk(Verdict.of(made.error))


def assess_risk(made: Attempt, *, wall_s: float | None = None) -> None:
    """Adds to the verdict of `made` what has come of its risk. A run on the real clock cannot be repeated for that.

    Args:
        wall_s: the repetition's limit in seconds of real time. A test under pytest brings its own limit.
    """
    if may_earn_credit(made) and not made.run.options.is_real:
        carrier = vars(made.error)
        verdict = carrier["verdict"]
        facts = {"risk": _SUBJECT} if verdict.breaks(*made.run.scope.about) else _repeat(made, wall_s)
        carrier["verdict"] = replace(verdict, facts={**verdict.facts, **facts})


def _repeat(made: Attempt, wall_s: float | None) -> dict[str, Fact]:
    spec = dataclasses.replace(made.spec, plan=dataclasses.replace(made.run.plan, waives_risks=True))
    with (
        warnings.catch_warnings(action="ignore"),
        contextlib.redirect_stdout(io.StringIO()),
        execute(spec, made.test, during=lambda _: interrupts.limits(wall_s=wall_s)) as again,
    ):
        if again.status is Status.PASSED:
            return {"risk": _HARMLESS}
        if again.error is None or again.status is Status.HARNESS or isinstance(again.error, interrupts.TookTooLong):
            return {"risk": _UNFINISHED}
        later = Verdict.of(again.error)
    # A test that raises a verdict itself is about that rule, too.
    return {"risk": _SUBJECT} if _shows_a_risk(later) else {"risk": _HARMFUL, "harm": later.text}


def _shows_a_risk(verdict: Verdict) -> bool:
    return verdict.rule in RULES and RULES[verdict.rule].shows == "risk"


def risk_of(verdict: Verdict | None) -> str:
    """Returns a word for what has come of the verdict's risk, or "" if that was not assessed."""
    return str(verdict.facts.get("risk", "")) if verdict else ""


def is_only_risk(verdict: Verdict | None) -> bool:
    return risk_of(verdict) == _HARMLESS


def cost_sentence(verdict: Verdict | None, risk_cost: float) -> str:
    """Says why a risk costs the share `risk_cost` of the points, or all of them. Returns "" for other failures."""
    if verdict is None or risk_cost == 1:
        return ""
    return {
        _HARMLESS: (
            f"this violation led to no wrong result, so the run keeps {100 - 100 * risk_cost:.4g} % of its points"
        ),
        _HARMFUL: (
            "the run earns nothing, because the violation does harm when the tester lets the run continue: "
            f"{verdict.facts.get('harm')}"
        ),
        _UNFINISHED: (
            "the run earns nothing, because the tester repeated the run to see whether the violation does harm, and "
            "that second run did not finish"
        ),
        _SUBJECT: "the run earns nothing, because it violates the rule that this test exists to check",
    }.get(risk_of(verdict), "")
