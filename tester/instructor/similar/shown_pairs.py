"""Chooses the flagged pairs that the class page lists, so that no ring of copies crowds out another pair."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from tester.instructor.similar.pairs import Comparison, Pair
from tester.instructor.similar.shared_passages import Passage, shared_passages

MOST_PAIRS = 50
"""How many pairs of one comparison are listed."""


class ShownPair(NamedTuple):
    parts: tuple[str, ...]
    pair: Pair
    passages: Sequence[Passage]


class _Rings:
    """Groups works, by their names, that a chain of pairs connects."""

    def __init__(self) -> None:
        self._ring_by_name: dict[str, list[str]] = {}

    def ring_of(self, name: str) -> list[str]:
        return self._ring_by_name.setdefault(name, [name])

    def connect(self, pair: Pair) -> bool:
        """Merges the rings of the pair's sides. Returns whether they were apart."""
        ring, other_ring = self.ring_of(pair.first[0].name), self.ring_of(pair.second[0].name)
        if ring is other_ring:
            return False
        ring += other_ring
        self._ring_by_name |= dict.fromkeys(other_ring, ring)
        return True


def shown_pairs(comparison: Comparison, pairs: Sequence[Pair]) -> list[ShownPair]:
    """Returns at most `MOST_PAIRS` of the comparison's `pairs`, in their order, with the passages that they share."""
    shown = []
    for place in sorted(_by_priority(pairs)[:MOST_PAIRS]):
        pair = pairs[place]
        passages = shared_passages(pair.first[0].files, pair.second[0].files, comparison.skeleton)
        shown.append(ShownPair(comparison.parts, pair, passages))
    return shown


def _by_priority(pairs: Sequence[Pair]) -> list[int]:
    """Returns the places of `pairs`. The rings take turns, and a pair that connects nothing new comes last.

    Eleven slightly different copies make 55 pairs, but ten of these pairs name all of the copies.
    """
    rings = _Rings()
    connecting_places = []
    other_places = []
    for place, pair in enumerate(pairs):
        if rings.connect(pair):
            connecting_places.append(place)
        else:
            other_places.append(place)
    turns = Counter[str]()
    turn_by_place = {}
    for place in connecting_places:
        founder = rings.ring_of(pairs[place].first[0].name)[0]
        turns[founder] += 1
        turn_by_place[place] = turns[founder]
    return [*sorted(connecting_places, key=turn_by_place.__getitem__), *other_places]
