"""Compares the statements of any verdict or clue (statements.py) with the acts in the raw journal (acts.py).

A count is checked from one side only: the journal must have at least that many acts. A sentence seldom says in words
that the audit knows which further acts it has left out.
"""

from __future__ import annotations

import re
from typing import Any

from labrpc.base.host_names import CLERKS, is_clerk
from tests.harness.audit.acts import Act, Acts
from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.raw_journal import is_rounded
from tests.harness.audit.sentences import Sentence
from tests.harness.audit.statements import Statement, statements_in

_LETTERS = {kind: letter for letter, kind in CLERKS.items()}


def examine(sentence: Sentence, acts: Acts, audit: Audit) -> None:
    comparison = _Comparison(sentence, acts)
    for statement in statements_in(sentence.text):
        if result := comparison.result_of(statement):
            audit.add(*result, f"{statement.text!r} in: {sentence.text}")


class _Comparison:
    def __init__(self, sentence: Sentence, acts: Acts) -> None:
        self._sentence, self._acts = sentence, acts
        self._known_calls: list[Act] = []
        """The calls that fit what the sentence has said so far."""

    def result_of(self, statement: Statement) -> tuple[Check, bool] | None:
        """Returns the check that `statement` falls under, and whether it is true. None if it cannot be checked."""
        if statement.act == "called" and not self._is_a_call_of_the_test(statement):
            return None
        candidates = self._candidates(statement)
        fitting = [act for act in candidates if all(self._has(act, *detail) for detail in statement.details)]
        if statement.is_denial and statement.is_of_a_known_call:  # one of several equal calls is meant
            return Check.DENIED_ACT, len(fitting) < len(candidates)
        if statement.is_denial:
            return Check.DENIED_ACT, not fitting
        if statement.act == "called" and not statement.is_of_a_known_call:
            self._known_calls += [call for call in fitting if call.order in self._sentence.events] or fitting
        if (count := dict(statement.details).get("count")) is not None:
            return Check.COUNTED_ACTS, len(fitting) >= count
        return Check.NAMED_ACT, bool(fitting)

    def _is_a_call_of_the_test(self, statement: Statement) -> bool:
        """Whether `statement` is about a call that the journal would have, and not about a handler or an inner call."""
        if not statement.actors:
            return statement.is_of_a_known_call and bool(self._known_calls)
        is_of_a_client = statement.actors[0].startswith(tuple(_LETTERS))
        method = dict(statement.details)["method"]
        calls = (call for call in self._acts.by_verb["called"] if is_clerk(call.actor) == is_of_a_client)
        return any(method in call.details["method"] for call in calls)

    def _candidates(self, statement: Statement) -> list[Act]:
        hosts = {host for title in statement.actors for host in self._hosts_called(title)}
        own = [act for act in self._acts.by_verb[statement.act] if not statement.actors or act.actor in hosts]
        if not statement.is_of_a_known_call:
            return own
        known = [call for call in own if call in self._known_calls]
        if not statement.actors:
            return known
        method = dict(statement.details)["method"]
        return [call for call in known if method in call.details["method"]] or own

    def _hosts_called(self, title: str) -> set[str]:
        kind, _, number = title.partition(" ")
        if kind == "group":
            return {host for host in self._acts.hosts if host.startswith(f"{number}.")}
        if kind in _LETTERS:
            return {_LETTERS[kind] + number}
        groups = re.findall(r"\bin group (\d+),", self._sentence.text)  # such a verdict leaves out the servers' group
        return {number, *(f"{group}.{number}" for group in groups)}

    def _has(self, act: Act, kind: str, said: Any) -> bool:
        match kind:
            case "at":
                return is_rounded(act.at / 1e9, said)
            case "returned":
                return kind in act.details and is_rounded(act.details[kind] / 1e9, said)
            case "since":
                return act.at / 1e9 >= float(said) or is_rounded(act.at / 1e9, said)
            case "last":
                return act.at >= self._acts.end - said * 10**9
            case "count":
                return True
            case "to" | "answerer":
                return not self._hosts_called(said).isdisjoint(act.details.get(kind, ()))
        return said in act.details.get(kind, ())
