"""Decides which rules cost a test's points. Only the test and its part matter, never the code under test.

    a rule of a later part     a warning until that part
    advice                     a warning, unless the test is about it
    safety, progress           the test fails

If a test raises a verdict itself, it counts as being about the verdict's rule. A test without a part must keep the
rules of all parts.
"""

from __future__ import annotations

from dataclasses import dataclass

from labrpc.base.verdict import Rule


@dataclass(frozen=True)
class Scope:
    """A test's part, and the rules that the test is `about`. Breaking one of those always fails the test.

    Attributes:
        gives_partial_credit: whether the test has the mark `partial_credit`, so that a mere risk costs fewer points.
    """

    part: str = ""
    about: frozenset[Rule] = frozenset()
    gives_partial_credit: bool = False

    def waiver(self, rule: Rule) -> str:
        """Returns the reason why breaking `rule` is only a warning, or "" if it fails the test."""
        if rule in self.about:
            return ""
        if rule.kind == "advice":
            return "is advisory, and costs no points in this test"
        return f"costs points from part {rule.part} on" if self.part and self.part < rule.part else ""

    def waiver_without_risks(self, rule: Rule) -> str:
        """Like `waiver`, for the repetition that finds out whether a risk leads to harm."""
        return self.waiver(rule) or ("is only a risk" if rule.shows == "risk" and rule not in self.about else "")

    def requires(self, rule: Rule) -> bool:
        """Whether breaking `rule` costs the test's points. Always False for a test without a part."""
        return bool(self.part) and not self.waiver(rule)
