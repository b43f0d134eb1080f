"""Random choices of a storm. They use integers only, so every machine draws the same."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TypeVar

from labrpc.base.random_streams import Stream

__all__ = ["Draws"]

T = TypeVar("T")


class Draws:
    """The choices of one stream."""

    def __init__(self, stream: Stream) -> None:
        self._stream = stream

    def below(self, bound: int) -> int:
        """A number in [0, bound)."""
        return self._stream.draw(bound)

    def one_in(self, cases: int) -> bool:
        """True in one of so many cases."""
        return not self.below(cases)

    def choice(self, *options: T) -> T:
        """One of `options`."""
        return options[self.below(len(options))]

    def weighted(self, weights: Mapping[T, int]) -> T:
        """A key of `weights`, with a chance in proportion to its value."""
        return self.choice(*(key for key, weight in weights.items() for _ in range(weight)))

    def shuffled(self, items: Sequence[T]) -> list[T]:
        """`items` in a drawn order. It takes one draw, so later choices do not depend on how many there are."""
        rest, number, order = list(items), self.below(1 << 62), []
        while rest:
            number, place = divmod(number, len(rest))
            order.append(rest.pop(place))
        return order

    def spread(self, low: int, high: int) -> int:
        """A number in [low, high], from 1 on, where each order of magnitude is as likely as any other."""
        start = low << self.below((high // low).bit_length())
        return start + self.below(min(start, high - start + 1))

    def seconds(self, low: float, high: float) -> float:
        """As `spread`, for a time of at least a microsecond."""
        return self.spread(round(low * 1e6), round(high * 1e6)) / 1e6
