"""Describes a key of an unsharded store, and a lock that is kept in such a key."""

from __future__ import annotations

from labrpc.base.host_names import host_title
from tester.base.text import seconds
from tester.report.clues.clue import Clue
from tester.report.subjects.subject import ServiceCase, Subject, Table
from tester.report.subjects.traffic import Exchange
from tester.trace.message_text import words


class Key(Subject):
    """A key was last right after the last put that succeeded before the blamed operation began."""

    trusted_code: tuple[str, ...] = ("raft/",)
    is_concise = False
    most_exchanges = 2

    def __init__(self, case: ServiceCase, key: str) -> None:
        super().__init__(case)
        self.key = key

    def touches(self, exchange: Exchange) -> bool:
        return exchange.is_successful_put and exchange.asked.get("key") == self.key

    def last_right(self) -> int:
        start = self.case.calls[0].order if self.case.calls else self.case.start
        return max((put.order for put in self.touching if put.order < start), default=0)


class Lock(Key):
    """A lock is told from the last put that an `acquire` has sent, with that put's retries."""

    trusted_code = "raft/", "kvraft/clerk.py"
    most_exchanges = 4

    def __init__(self, case: ServiceCase, name: str) -> None:
        # A solution may derive its keys from the lock's name in any way.
        of_the_lock = (each for each in case.exchanges if each.call and each.call.args == (name,))
        self._puts = [exchange for exchange in of_the_lock if exchange.is_successful_put]
        self._purposes = {put.purpose for put in self._puts}
        super().__init__(case, name)

    def touches(self, exchange: Exchange) -> bool:
        return exchange.name == "put" and exchange.purpose in self._purposes

    def last_right(self) -> int:
        return max((put.order for put in self._puts if put.call and put.call.name != "release"), default=0)

    def table(self) -> Table | None:
        if not (self.case.is_waiting and self._puts):  # two holders are clearer as bars
            return None
        rows = [
            (seconds((put.reply or put.request).sent), words(put.asked.get("value"), 40), _writer(put))
            for put in self._puts[-3:]
        ]
        return Table(f"The lock {self.key!r}", ("at", "value", "written by"), rows)

    def clue(self) -> Clue | None:
        if not (self.case.is_waiting and self._puts):
            return None
        put = self._puts[-1]
        if put.call is None or put.reply is None or put.call.name == "release":
            return None
        text = f"{_writer(put)} made the last write to the lock, {words(put.asked.get('value'), 40)}"
        text += f", at {seconds(put.reply.sent)}"
        if not put.reply.arrivals:
            text += "; the server's OK did not arrive"
        if put.call.end is None:
            text += f"; that {put.call.name}() has not returned"
        return Clue(text, (put.order,), (put.sender,))


def _writer(put: Exchange) -> str:
    return f"{host_title(put.sender)}'s {put.call.name}()" if put.call else host_title(put.sender)
