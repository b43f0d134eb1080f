"""Applies all checks of the audit to one failure."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from labrpc.wire.journal import UNHASHED, Applied
from tester.report.causes.event_rows import rows_of
from tests.harness.audit import calls, clue_checks, finding_checks, inferences, named_events, sentences, verdict_checks
from tests.harness.audit.failures import CATCHES, Failure, failure_of
from tests.harness.audit.sentences import ORDER_WORDS, Sentence
from tests.harness.solutions import plant_mutant

__all__ = ["Audit", "audit", "audit_mutant", "clue_checks", "finding_checks", "verdict_checks"]

_OF_THE_USER = (*UNHASHED, Applied)
"""The rows of these events quote free text: printed lines, annotations, diagnoses and commands."""
_USERS_WORDS = re.compile(r"""(?<![\w}])(?:'[^']*'|"[^"]*")|\w+(?=[=(])""")
"""Quoted values, and the names of fields and methods."""


class Audit(NamedTuple):
    """What is false or unchecked, and how often each check has looked."""

    problems: list[str]
    looks: Counter[str]


def sentences_of(failure: Failure) -> Iterator[Sentence]:
    report = failure.report
    yield Sentence("verdict", report.verdict.text, report.verdict.events, failure)
    for line in report.more:
        yield Sentence("verdict", line, report.verdict.events, failure)
    for finding in report.causes.findings:
        yield Sentence("finding", finding.text, finding.events, failure)
    for clue in report.causes.clues:
        yield Sentence("clue", clue.text, clue.orders, failure)
    for row in rows_of(report.trace):
        if row.actor and ORDER_WORDS.search(row.text) and type(failure.events[row.order - 1]) not in _OF_THE_USER:
            yield Sentence("row", _USERS_WORDS.sub("_", row.phrase), (*row.earlier, row.order), failure)


def audit(failure: Failure) -> Audit:
    looks = Counter(failures=1)
    problems = [*inferences.problems_of(failure.evidence, looks), *calls.problems_of(failure, looks)]
    if failure.report.trace.is_whole:  # or else the verdict's events may be left out
        problems += named_events.problems_of(failure.report.verdict, failure.events)
    for sentence in sentences_of(failure):
        problems += sentences.problems_of(sentence, looks)
    return Audit(problems, looks)


def audit_mutant(name: str) -> Audit:
    with TemporaryDirectory() as folder, failure_of(plant_mutant(name, Path(folder, name)), *CATCHES[name]) as failure:
        return Audit([], Counter()) if failure is None else audit(failure)
