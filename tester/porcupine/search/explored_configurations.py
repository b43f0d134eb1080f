"""Remembers the configurations that a search has explored, so that it can skip repeated and dominated ones."""

from __future__ import annotations

from typing import Any

_DOMINANCE = 128
"""A new configuration is compared with at most this many earlier ones of the same stage and state."""
_MEMO = 500_000
"""The memo is emptied when it holds this many configurations. The search may then refute some of them again."""


class Memo:
    """The configurations explored so far, by stage and state. `tester.porcupine.search.stage_search` defines dominance.

    Its size is bounded, so it may forget some.
    """

    def __init__(self) -> None:
        self._known: dict[tuple[int, Any], list[tuple[int, int]]] = {}
        self._count = 0

    def admits(self, stage: int, state: Any, used: int, credited: int) -> bool:
        """Whether a configuration is new and not dominated, and so must be explored. If so, records it."""
        known = self._known.get((stage, state))
        if known is None:
            self._known[stage, state] = [(used, credited)]
        else:
            for number, (other_used, other_credited) in enumerate(known):
                if not ((other_credited ^ credited) | (other_used ^ used)) & ~other_credited:
                    if number:  # it will probably dominate others too, so it moves to the front
                        known[number], known[number >> 1] = known[number >> 1], known[number]
                    return False
            if len(known) < _DOMINANCE:
                known.append((used, credited))
            else:
                known[self._count % _DOMINANCE] = (used, credited)
        self._count += 1
        if self._count > _MEMO:
            self.forget()
        return True

    def forget(self) -> bool:
        """Empties the memo. Returns False if it was already empty."""
        if not self._count:
            return False
        self._known, self._count = {}, 0
        return True
