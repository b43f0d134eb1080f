"""Why a run failed, as a value: the rule that broke, who broke it and where, and a sentence for people.

    ONE_VOTE = Rule("one-vote", "A server votes for at most one candidate in a term.", "§5.2", kind="safety")
    raise ONE_VOTE.broken(f"server {server} voted twice in term {term}", server, term=term).error()
    Verdict.of(error).rule == ONE_VOTE.name

Code reads a verdict's fields, and never its `text`. So any verdict can be reworded.
"""

from __future__ import annotations

import sys
import traceback
from collections.abc import Callable, Iterable
from dataclasses import KW_ONLY, dataclass
from pathlib import PurePath
from typing import Any, Literal, get_args, overload

from msgspec import Struct, structs

__all__ = ["ASSERTION", "ERROR", "RULES", "Fact", "Rule", "Verdict", "callers_place"]


Fact = bool | int | float | str | None

RuleKind = Literal["safety", "progress", "advice"]

RULES: dict[str, Rule] = {}


class Verdict(Struct, frozen=True, omit_defaults=True):
    """One failure.

    Attributes:
        rule: the name of the rule that broke.
        text: what failed, in one sentence.
        hosts: the names of the hosts involved. The one at fault comes first.
        term, index: the Raft term and the log index involved.
        events: the journal numbers (from 1) of the events that show the failure. See `blamed_event`.
        place: the file:line of the code that failed. It is given if the rule alone does not locate the mistake.
        facts: further details by name. The rule's declaration lists them. Any verdict may have `event`, and the `key`
            of a store that it is about. `tester.engine.risks` adds what has come of a risk.
    """

    rule: str
    text: str
    hosts: tuple[str, ...] = ()
    term: int | None = None
    index: int | None = None
    events: tuple[int, ...] = ()
    place: str = ""
    facts: dict[str, Fact] = {}

    def __str__(self) -> str:
        return self.text

    @property
    def kind(self) -> tuple[str, str]:
        """The key that groups failures: two count as the same if they break the same rule at the same place."""
        return self.rule, self.place

    @property
    def blamed_event(self) -> int:
        """The event that broke the rule: the fact `event`, or else the latest of `events`. 0 if there is none."""
        event = self.facts.get("event")
        return event if type(event) is int else max(self.events, default=0)

    def breaks(self, *rules: Rule) -> bool:
        return any(self.rule == rule.name for rule in rules)

    @overload
    def error(self) -> AssertionError: ...
    @overload
    def error[E: BaseException](self, kind: Callable[..., E], *args: Any, **options: Any) -> E: ...
    def error(self, kind: Callable[..., Any] = AssertionError, *args: Any, **options: Any) -> Any:
        """Returns the exception `kind(text, *args, **options)`, with this verdict attached as its `verdict`."""
        error = kind(self.text, *args, **options)
        error.verdict = self
        return error

    @classmethod
    def of(cls, error: BaseException) -> Verdict:
        """Returns the verdict attached to `error`, with only the first line of its text.

        For an error without one, makes an `ASSERTION` or `ERROR` verdict whose place is the line that raised it.
        """
        carried = getattr(error, "verdict", None)
        if isinstance(carried, Verdict):
            return structs.replace(carried, text=carried.text.partition("\n")[0])
        name = type(error).__name__
        text = (str(error).strip() or name).splitlines()[0]
        frames = list(traceback.walk_tb(error.__traceback__))
        place = f"{PurePath(frames[-1][0].f_code.co_filename).name}:{frames[-1][1]}" if frames else ""
        if isinstance(error, AssertionError):
            return ASSERTION.broken(text, place=place)
        return ERROR.broken(f"{name}: {text}", place=place, type=name)


@dataclass(frozen=True)
class Rule:
    """A property of every correct solution. Declare it once, beside the code that checks it.

    Attributes:
        name: lower case with hyphens. Stored results refer to it, so it never changes.
        claim: the property, in one sentence.
        source: where the extended Raft paper, or a handout, states it.
        kind: "safety" if something must never happen, "progress" if something must happen in time, or "advice" if a
            solution may break the rule and still give right results.
        part: the first part in which breaking it costs points, or "" for all parts. See `tester.judge.scope`.
        shows: "harm" if a violation is itself a wrong result. "risk" if a run can break this safety rule and still give
            right results, as with an unsaved vote that no crash loses. See `tester.engine.risks`.
        is_local: whether a correct server keeps the rule no matter what other servers send. If so, a report shows only
            the code of the server at fault.
        spares_clerks: whether correct servers and controllers keep the rule no matter what clerks send. If so, a report
            shows no code of a clerk.
        observes: the events that a verdict rests on. Each safety rule of the lab names them.
        infers: what the check concludes beyond those events, and when that may convict. "" if it concludes nothing.
    """

    name: str
    claim: str
    source: str = ""
    _: KW_ONLY
    kind: RuleKind = "safety"
    part: str = ""
    shows: Literal["harm", "risk"] = "harm"
    is_local: bool = False
    spares_clerks: bool = False
    observes: str = ""
    infers: str = ""

    def __post_init__(self) -> None:
        if self.kind not in get_args(RuleKind):
            raise ValueError(f"rule {self.name} has the kind {self.kind!r}; choose one of {get_args(RuleKind)}")
        if self.shows != "harm" and (self.shows, self.kind) != ("risk", "safety"):
            raise ValueError(f"rule {self.name} shows {self.shows!r}; write 'harm', or 'risk' for a safety rule")
        if RULES.setdefault(self.name, self) != self:
            raise ValueError(f"there is already another rule {self.name}; choose another name")

    def broken(
        self,
        text: str,
        *hosts: str | int,
        term: int | None = None,
        index: int | None = None,
        events: Iterable[int] = (),
        place: str = "",
        **facts: Fact,
    ) -> Verdict:
        """Returns a verdict that this rule is broken. The arguments become the verdict's attributes."""
        return Verdict(self.name, text, tuple(map(str, hosts)), term, index, tuple(events), place, facts)

    def failed(self, text: str, *hosts: str | int, **fields: Any) -> AssertionError:
        """Returns the error to raise when a test's check of this rule fails. Its place is the caller's line.

        Args:
            text: what was seen, in one sentence.
            hosts: the hosts involved, the one at fault first.
            fields: `events` lists the journal's events that show the failure; the report explains the latest of them.
                `term` and `index` are the Raft term and the log index involved.
        """
        return self.broken(text, *hosts, place=callers_place(), **fields).error()


def callers_place() -> str:
    """Returns the file:line from which the calling function was itself called."""
    frame = sys._getframe(2)
    return f"{PurePath(frame.f_code.co_filename).name}:{frame.f_lineno}"


ASSERTION = Rule("assertion", "Every `assert` statement in the test itself holds.", kind="progress")
ERROR = Rule("error", "The test does not raise an exception that no other rule covers.", kind="progress")
"""Facts: `type` names the exception's class."""
