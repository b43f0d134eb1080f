"""Parses the verdicts in older files, which have only the sentence. No other code parses verdicts.

The patterns match the sentences in those files, so they stay as they are when a verdict is reworded.
"""

from __future__ import annotations

import re

from labrpc.base import code_rules
from labrpc.base.verdict import Fact, Rule, Verdict

OLD = Rule(
    "old",
    "Earlier releases of raftlab saved a failure without the name of the violated rule. When you open such a failure, "
    "its rule is shown as `old`.",
    kind="progress",
)
"""The verdict's `place` is the old sentence without its numbers, so that similar failures are grouped together."""

_IMPORT_ERROR = "(Syntax|Indentation|Tab|Import|ModuleNotFound)Error"
_DECIDING: list[tuple[str, Rule, dict[str, Fact]]] = [
    (rf"it did not start: {_IMPORT_ERROR}", code_rules.STARTS, {"is_import_error": True}),
    (r"it did not start: ", code_rules.STARTS, {}),
    (r"is not implemented yet", code_rules.IS_IMPLEMENTED, {}),
    (r"its constructor has not returned", code_rules.CALLS_RETURN, {"in_constructor": True}),
    (r"thread (MainThread|main) used [\d.]+ s of CPU without blocking", code_rules.NO_SPIN, {"in_constructor": True}),
]
"""(pattern, rule, facts) for each failure that decides a grade at once, so that no further runs are needed."""


def read_old_verdict(text: str) -> Verdict:
    """Rebuilds a verdict from its sentence `text`, with its first server and term, by which a timeline finds events."""
    rule, facts = next(((rule, facts) for words, rule, facts in _DECIDING if re.search(words, text)), (OLD, {}))
    hosts = re.findall(r"\bservers? (\d+(?:\.\d+)?)", text)[:1]
    term = re.search(r"\bterm (\d{1,18})\b", text)
    place = re.sub(r"\d+", "#", text)
    return Verdict(rule.name, text, tuple(hosts), int(term[1]) if term else None, None, (), place, dict(facts))
