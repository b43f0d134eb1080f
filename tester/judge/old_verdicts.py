"""Parses the verdicts in files of earlier releases, which stored only the sentence. No other code parses verdicts.

The patterns match the sentences that those releases wrote, so they stay as they are when a verdict is reworded.
"""

from __future__ import annotations

import re

from labrpc.base import code_rules
from labrpc.base.verdict import Fact, Rule, Verdict

__all__ = ["OLD", "read_old_verdict"]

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

_NOT_LINEARIZABLE = "the history is not linearizable"
_RETURNED = re.compile(r"\(called at [\d.]+, returned at (\d{1,9}(?:\.\d+)?)\)")
_GROUP = re.compile(r"in group (\d+), ")
_SERVERS = re.compile(r"\b(?:server|candidate|leader)s? (\d+(?:\.\d+)?(?:(?:, | and | or )(?:for )?\d+)*)")
_NUMBER = r"\b{} (\d{{1,18}})\b"

_TOKEN = re.compile(
    r"(?P<kept>§[\d.]+|Fig(?:ure|\.) ?\d+|(?<![\w./-])[\w./-]+\.py:\d+)"
    r"|(?P<list>(?<=\[)\d+(?=\])|\d+(?:(?:, | and )\d+)+)"
    r"|(?P<who>\b(?:server|clerk|candidate|for|granted) )(?P<number>\d+)\b"
    r"|(?P<text>'[^']*'|\"[^\"]*\")"
    r"|(?P<other>\d+(?:\.\d+)?)"
)


def read_old_verdict(text: str) -> Verdict:
    """Rebuilds a verdict from its sentence `text`, with the fields that timelines and grading need."""
    rule, known = next(((rule, facts) for words, rule, facts in _DECIDING if re.search(words, text)), (OLD, {}))
    facts = dict(known)
    hosts = [host for found in _SERVERS.findall(text) for host in re.findall(r"[\d.]+", found)]
    if group := _GROUP.match(text):
        facts["group"] = group[1]
        hosts = [f"{group[1]}.{host}" for host in hosts]
    if text.startswith(_NOT_LINEARIZABLE) and (returned := _RETURNED.search(text)):
        facts["returned_ns"] = round(float(returned[1]) * 1e9)
    term, index, shard = (_number_after(word, text) for word in ("term", "index", "shard"))
    if shard is not None:
        facts["shard"] = shard
    return Verdict(rule.name, text, tuple(dict.fromkeys(hosts)), term, index, (), _pattern(text), facts)


def _number_after(word: str, text: str) -> int | None:
    found = re.search(_NUMBER.format(word), text)
    return int(found[1]) if found else None


def _pattern(text: str) -> str:
    """Returns `text` without its numbers, and without the further facts that follow a semicolon.

        server 1 voted for 1 and for 6 in term 2 (§5.2: …) at 0.870 s
        server A voted for A and for B in term # (§5.2: …) at # s

    Servers and clients become A, B, … in the order of their first mention, so the pattern still shows who did what.
    Numbers that name a rule or a place in the code are kept: sections, figures, `raft/raft.py:212`.
    """
    names: dict[str, str] = {}

    def abstract(match: re.Match[str]) -> str:
        if match["kept"]:
            return match["kept"]
        if match["list"]:
            return "#…"
        if match["number"]:
            return match["who"] + names.setdefault(match["number"], chr(ord("A") + len(names)))
        return "'…'" if match["text"] else "#"

    if text.startswith(_NOT_LINEARIZABLE):  # the explanation that follows is different for every history
        return _NOT_LINEARIZABLE
    return _TOKEN.sub(abstract, text.partition("; ")[0])
