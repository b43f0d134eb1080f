"""Checks the sentences of a report that claim an order in time against the events that they carry.

A check names a phrase by a pattern, and asserts what the phrase claims. It reads the journal, and not the trace from
which the sentence was made. A word of `ORDER_WORDS` that no pattern covers is a problem too, so a new sentence needs a
check.

    @check("tester/report/clues/voting.py:between_two_votes", r"after it voted for (\\w+)")
    def _(sentence, candidate):
        first, second = sentence.events
        assert first < second and sentence.event(first).target == candidate
"""

from __future__ import annotations

import ast
import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from tests.harness.audit.failures import Failure
from tests.harness.conftest import ROOT

ORDER_WORDS = re.compile(r"\b(while|after|last|never)\b")

SOURCES = "tester/clusters", "tester/judge", "tester/report/causes", "tester/report/clues", "tests/labs"
"""The folders whose code writes verdicts, findings, clues and the rows of timelines."""

_NOT_OF_A_RUN = "Rule", "UsageError", "HarnessError", "Subject", "skip"


@dataclass(frozen=True)
class Sentence:
    """A verdict, finding, clue or row, with the journal's numbers (from 1) of the events that it carries."""

    kind: str
    text: str
    events: tuple[int, ...]
    failure: Failure

    @property
    def journal(self) -> list[Any]:
        return self.failure.events

    def event(self, number: int) -> Any:
        return self.journal[number - 1]


@dataclass(frozen=True)
class Check:
    writer: str
    pattern: re.Pattern[str]
    verify: Callable[..., None] | None


CHECKS: list[Check] = []


def check(writer: str, pattern: str) -> Callable[[Callable[..., None]], None]:
    """Registers `verify(sentence, *groups)` for a phrase that the function `writer`, a `file:function`, writes."""
    return lambda verify: CHECKS.append(Check(writer, re.compile(pattern), verify))


def claims_no_order(writer: str, pattern: str) -> None:
    """Declares that a phrase is not about the order of events, as "the last index" or "after index 7" is not."""
    CHECKS.append(Check(writer, re.compile(pattern), None))


def problems_of(sentence: Sentence, looks: Counter[str]) -> Iterator[str]:
    """Yields what is false or unchecked in `sentence`. Counts in `looks` the checks that have run."""
    covered: set[int] = set()
    for known in CHECKS:
        for match in known.pattern.finditer(sentence.text):
            covered.update(range(*match.span()))
            if known.verify is not None:
                looks[f"{sentence.kind}: {known.pattern.pattern}"] += 1
                try:
                    known.verify(sentence, *match.groups())
                except (AssertionError, LookupError, ValueError) as error:
                    yield f"false {sentence.kind}: {sentence.text} {sentence.events} ({match[0]}: {error!r})"
    for word in ORDER_WORDS.finditer(sentence.text):
        if word.start() not in covered:
            yield f"unchecked {word[0]!r} in {sentence.kind}: {sentence.text}"


def writers() -> set[str]:
    """Returns the `file:function` of each function in `SOURCES` that has a text with one of `ORDER_WORDS`."""
    return {
        f"{file.relative_to(ROOT).as_posix()}:{function}"
        for folder in SOURCES
        for file in (ROOT / folder).rglob("*.py")
        for function in _functions_with_order_words(ast.parse(file.read_text(encoding="utf-8")), "")
    }


def _functions_with_order_words(node: ast.AST, function: str) -> Iterator[str]:
    match node:
        case ast.Expr(ast.Constant()):  # a docstring
            return
        case ast.Call(ast.Name(name) | ast.Attribute(attr=name)) if name in _NOT_OF_A_RUN:
            return
        case ast.Constant(str(text)) if ORDER_WORDS.search(text):
            yield function
        case ast.FunctionDef(name) if not function:
            function = name
    for child in ast.iter_child_nodes(node):
        yield from _functions_with_order_words(child, function)
