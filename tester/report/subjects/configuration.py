"""Describes the configuration that the controllers keep in their store."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import cached_property

import labrpc
from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.report.clues.clue import Clue
from tester.report.subjects.subject import ServiceCase, Subject, Table
from tester.report.subjects.traffic import Exchange
from tester.trace.message_text import words

_SERIALIZED = re.compile(r"\[\d+,\[[\d,]+\],\{[^{}]*\}\]")
_MOST_VERSIONS = 4


class Configuration(Subject):
    """A configuration was last right when the first call that the verdict names began."""

    most_exchanges = 18  # the three steps of a move share a row

    def __init__(self, case: ServiceCase) -> None:
        super().__init__(case)
        self._puts = list(filter(is_stored, case.exchanges))
        self._actors = [call for call in case.calls if call.name != "current"]
        self.shard = self._shard_in_question()

    def _shard_in_question(self) -> int | None:
        """Returns a shard on which two configurations with one number differ, or else the one that moved last."""
        texts = [*(arg for call in self._actors for arg in call.args), *(put.asked.get("value") for put in self._puts)]
        first_by_number: dict[int, labrpc.Configuration] = {}
        for configuration in (found for text in texts for found in configurations_in(text)):
            rival = first_by_number.setdefault(configuration.number, configuration)
            for shard, owner in enumerate(configuration.shards):
                if owner != rival.shards[shard]:
                    return shard
        return next((each.move.shard for each in reversed(self.case.exchanges) if each.move), None)

    def touches(self, exchange: Exchange) -> bool:
        if exchange.move is not None:
            return exchange.move.shard == self.shard
        return is_stored(exchange) or (not exchange.group and exchange.call in self._actors)

    def last_right(self) -> int:
        """A controller may have lost against a put from before its call, or have had to finish that put's change."""
        return min([self.case.start, *(put.order for put in self._puts[-2:])])

    def may_change(self, exchange: Exchange) -> bool:
        return is_stored(exchange)

    def is_central(self, exchange: Exchange) -> bool:
        return is_stored(exchange) or super().is_central(exchange)

    @property
    def witness(self) -> Exchange | None:
        """A group's answer bears on the configuration only if it has stopped the blamed controller."""
        steps = [each for each in self.case.exchanges if each.move and each.is_answered and each.call in self._actors]
        return next((step for step in steps[-1:] if step.err != "OK" and step.order > self._last_stored), None)

    @property
    def _last_stored(self) -> int:
        return max((put.order for put in self._puts), default=0)

    @cached_property
    def _versions(self) -> list[Exchange]:
        """The last puts to the key that was written last."""
        keys = [put.asked.get("key") for put in self._puts]
        return [put for put in self._puts if put.asked.get("key") == keys[-1]][-_MOST_VERSIONS:]

    def table(self) -> Table | None:
        versions = [put for put in self._versions if put in self.history]
        if len(versions) < 2:  # the diagram says as much
            return None
        columns = "version", "value", "written by"
        rows = [(_version_after(put), self._value_of(put), host_title(put.sender)) for put in versions]
        marked_row = len(rows) - 1 if self.clue() else None
        return Table(f"The key {words(versions[0].asked.get('key'))}", columns, rows, marked_row)

    def _value_of(self, put: Exchange) -> str:
        value = put.asked.get("value")
        match configurations_in(value):
            case [one] if self.shard is not None:
                return f"configuration {one.number}, shard {self.shard} at group {one.shards[self.shard]}"
            case []:
                return words(value, 40)
            case several:
                return ", ".join(f"configuration {one.number}" for one in several)

    def clue(self) -> Clue | None:
        match [configurations_in(put.asked.get("value")) for put in self._versions[-2:]]:
            case [[old, *_], [new, *_]] if new.number < old.number:
                put = self._versions[-1]
                text = (
                    f"{host_title(put.sender)} stored configuration {new.number} over configuration {old.number} "
                    f"at {seconds(put.request.sent)}"
                )
                return Clue(text, (put.request.order,), (put.sender,))
        return None


def _version_after(put: Exchange) -> str:
    version = put.asked.get("version")
    return str(version + 1) if type(version) is int else "?"


def is_stored(exchange: Exchange) -> bool:
    """Whether `exchange` is a successful put to the store of configurations, which is the only server in no group."""
    return exchange.is_successful_put and not exchange.group


def configurations_in(value: object) -> list[labrpc.Configuration]:
    """Returns the configurations in a stored text. Some solutions keep two in one key, as a JSON list of strings."""
    found = []
    for text in _SERIALIZED.findall(value.replace("\\", "")) if isinstance(value, str) else ():
        with suppress(labrpc.UsageError):
            found.append(labrpc.Configuration.parse(text))
    return found
