"""Checks a few sentences of reports against the events that they name.

Such a check finds its sentence by a pattern, and asserts what the sentence claims. It reads the journal, and not the
trace from which the sentence was made. A sentence that matches no pattern is not checked. Each pattern is therefore
tested on a sentence that raftlab really writes, so that a change of the wording makes a test fail.
"""

from __future__ import annotations

import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from labrpc.analysis.recording.recording import Recording
from tests.harness.audit.checks import Audit, Check


@dataclass(frozen=True)
class Sentence:
    """A verdict, finding or clue. `events` holds the numbers (from 1) of the events in `journal` that it names."""

    text: str
    events: tuple[int, ...]
    journal: list[Any]
    recording: Recording | None = None
    end_ns: float = math.inf
    """When the run ended. The recording may continue after that."""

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
