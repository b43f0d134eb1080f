"""Checks a few sentences of reports against the events that they name.

Such a check finds its sentence by a pattern, and asserts what the sentence claims. It reads the journal or the
witness, and not the trace from which the sentence was made. A sentence that matches no pattern is not checked. Most
patterns are therefore tested on a sentence that raftlab really writes, so that a new wording makes a test fail.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from tests.harness.audit.checks import Audit, Check
from tests.harness.audit.witness import Witness


@dataclass(frozen=True)
class Sentence:
    """A verdict, finding or clue. `events` holds the numbers (from 1) of the events in `journal` that it names."""

    text: str
    events: tuple[int, ...]
    journal: list[Any]
    witness: Witness = field(default_factory=Witness)
    end_ns: int = 0

    def event(self, number: int) -> Any:
        return self.journal[number - 1]


class Phrase(NamedTuple):
    """The check of one phrase. `verify` gets the sentence and the groups of `pattern`, and raises if they are false."""

    check: Check
    pattern: str
    verify: Callable[..., None]

    def examine(self, sentence: Sentence, audit: Audit) -> None:
        for match in re.finditer(self.pattern, sentence.text):
            try:
                self.verify(sentence, *match.groups())
            except (AssertionError, LookupError, ValueError) as error:
                audit.add(self.check, False, f"{sentence.text} (events {sentence.events}, {error!r})")
            else:
                audit.add(self.check, True, sentence.text)


def phrase(check: Check, pattern: str) -> Callable[[Callable[..., None]], Phrase]:
    """Returns a decorator that turns a `verify` function into a `Phrase`."""
    return lambda verify: Phrase(check, pattern, verify)
