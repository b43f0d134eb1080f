"""Replaces long ids by short names where a report is displayed. Verdicts and stored files keep the ids.

    applied 160765334819, not 59973773504   -->   applied <A>, not <B>

An id is a long number or hexadecimal string that a call of the test or a message has carried. Other long numbers, such
as a deadline in nanoseconds, stay as they are, because their size matters. Two ids never get the same name.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from string import ascii_uppercase

from msgspec.structs import replace
from rich.text import Text

from tester.report.causes.chain import Link
from tester.report.drawings.pictures.picture import Picture
from tester.report.story.events import Story
from tester.trace.run_elements import RunTrace

_ID = re.compile(
    r"""(?<![\w.…])
    (?: \d{10,64}
      | (?=[\da-f-]{12}) (?=[a-f-]*\d) [\da-f]{8,64} (?:-[\da-f]{4,12}){0,4}  # the groups are those of a UUID
      | (?P<head>[\da-f][\da-f-]{3,63}) … (?P<tail>[\da-f-]*)                 # a label has abbreviated the id
    ) (?![\w…]|\.\d)""",
    re.VERBOSE | re.IGNORECASE,
)
_BEFORE_A_COLUMN = re.compile(r".*?(?=  +\S)")


class ShortNames:
    """Names the ids of one run, in the order in which it meets them."""

    def __init__(self, trace: RunTrace | None) -> None:
        self._trace = trace or RunTrace()
        self._name_by_id: dict[str, str] = {}

    @property
    def legend(self) -> str:
        """Says what the names stand for, as in "<A>=160765334819, <B>=59973773504". It is "" if there are none."""
        return ", ".join(f"{name}={whole_id}" for whole_id, name in self._name_by_id.items())

    def in_text(self, text: str) -> str:
        return _ID.sub(self._name, text)

    def in_line(self, line: Text) -> Text:
        """Keeps the styles of `line`. If it is a row of a table, its later columns stay in their places."""
        replacements = [(match, self._name(match)) for match in _ID.finditer(line.plain)]
        for match, name in reversed(replacements):
            before, styled_name, after = line.divide(match.span())
            styled_name.plain = name
            if cell := _BEFORE_A_COLUMN.match(after.plain):
                after = Text(" " * (len(match[0]) - len(name))).join(after.divide([cell.end()]))
            line = before + styled_name + after
        return line

    def in_story(self, story: Story) -> Story:
        return replace(story, events=[replace(event, text=self.in_text(event.text)) for event in story.events])

    def in_picture(self, picture: Picture) -> Picture:
        title, subtitle = self.in_text(picture.title), self.in_text(picture.subtitle)
        return picture._replace(title=title, subtitle=subtitle, lines=[self.in_line(line) for line in picture.lines])

    def in_call(self, call: Link) -> Link:
        """Changes the heading and the values, but never the source code."""
        call = call._replace(function=self.in_text(call.function), text=self.in_text(call.text))
        return call._replace(lines=tuple(line._replace(outcome=self.in_text(line.outcome)) for line in call.lines))

    def _name(self, match: re.Match[str]) -> str:
        whole_id = self._whole_id(match)
        if whole_id is None:
            return match[0]
        turn, letter = divmod(len(self._name_by_id), len(ascii_uppercase))
        return self._name_by_id.setdefault(whole_id, f"<{ascii_uppercase[letter]}{turn or ''}>")

    def _whole_id(self, match: re.Match[str]) -> str | None:
        """Returns None if `match` is no id of this run, or if it may abbreviate several."""
        head, tail = match["head"], match["tail"]
        if head is None:
            return match[0] if match[0] in self._ids_of_calls or match[0] in self._all_ids else None
        if not self._trace.is_whole:
            return None
        fitting_ids = [each for each in self._all_ids if each.startswith(head) and each.endswith(tail)]
        return fitting_ids[0] if len(fitting_ids) == 1 else None

    @cached_property
    def _ids_of_calls(self) -> set[str]:
        """These include Raft's commands, so most reports need not search the messages."""
        return _ids_in(call.args for call in self._trace.calls)

    @cached_property
    def _all_ids(self) -> set[str]:
        return self._ids_of_calls | _ids_in(message.body for message in self._trace.messages.values())


def _ids_in(values: Iterable[object]) -> set[str]:
    texts = set()
    for value in values:
        with suppress(RecursionError, ValueError):  # too deep, or a number that is too long to print
            texts.add(repr(value))
    return {match[0] for text in texts for match in _ID.finditer(text)}
