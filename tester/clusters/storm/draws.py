"""Random choices of a storm. They use integers only, so every machine draws the same."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from labrpc.base.random_streams import Stream

__all__ = ["Draws"]


class Draws:
    """Random choices that are drawn from one stream."""

    def __init__(self, stream: Stream) -> None:
        self._stream = stream

    def below(self, bound: int) -> int:
        return self._stream.draw(bound)

    def one_in(self, cases: int) -> bool:
        """Returns True with probability 1 / `cases`."""
        return not self.below(cases)

    def choice[T](self, *options: T) -> T:
        return options[self.below(len(options))]

    def weighted[T](self, weights: Mapping[T, int]) -> T:
        """Returns a key of `weights`, with a probability proportional to its value."""
        return self.choice(*(key for key, weight in weights.items() for _ in range(weight)))

    def shuffled[T](self, items: Sequence[T]) -> list[T]:
        """Returns `items` in random order. It uses a single draw, so `len(items)` does not affect later choices."""
        rest, number, order = list(items), self.below(1 << 62), []
        while rest:
            number, place = divmod(number, len(rest))
            order.append(rest.pop(place))
        return order

    def spread(self, low: int, high: int) -> int:
        """Returns an integer in [low, high], with each order of magnitude equally likely. `low` must be at least 1."""
        start = low << self.below((high // low).bit_length())
        return start + self.below(min(start, high - start + 1))

    def seconds(self, low: float, high: float) -> float:
        """Like `spread`, but for a time in seconds. `low` must be at least a microsecond."""
        return self.spread(round(low * 1e6), round(high * 1e6)) / 1e6
