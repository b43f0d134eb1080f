"""Histograms of durations. Longer durations get wider buckets, so the relative error is the same for all."""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

_BUCKETS_AN_OCTAVE = 128

RELATIVE_ERROR = 1 / (2 * _BUCKETS_AN_OCTAVE)
"""A reported percentile differs from the true value by at most this fraction: 0.4 %."""


@dataclass(slots=True, eq=False)
class Histogram:
    """A histogram of positive durations in seconds. The maximum is exact; percentiles are within `RELATIVE_ERROR`."""

    counts: dict[int, int] = field(default_factory=dict)
    """The number of durations in each bucket."""
    count: int = 0
    total: float = 0.0
    largest: float = 0.0

    def add(self, seconds: float, times: int = 1) -> None:
        mantissa, exponent = math.frexp(seconds)
        bucket = exponent * _BUCKETS_AN_OCTAVE + int((mantissa - 0.5) * (2 * _BUCKETS_AN_OCTAVE))
        self.counts[bucket] = self.counts.get(bucket, 0) + times
        self.count += times
        self.total += seconds * times
        if seconds > self.largest:
            self.largest = seconds

    def merge(self, other: Histogram) -> None:
        for bucket, count in other.counts.items():
            self.counts[bucket] = self.counts.get(bucket, 0) + count
        self.count += other.count
        self.total += other.total
        self.largest = max(self.largest, other.largest)

    def percentile(self, percent: float) -> float:
        """Returns the given percentile of the durations in seconds, or 0.0 if the histogram is empty.

        Raises:
            ValueError: `percent` is not in 0..100.
        """
        if not 0 <= percent <= 100:
            raise ValueError(f"percentile {percent:g} is not in 0..100")
        rank = max(math.ceil(self.count * percent / 100), 1)
        if rank >= self.count:
            return self.largest
        seen = 0
        for bucket in sorted(self.counts):
            seen += self.counts[bucket]
            if seen >= rank:
                return min(_middle(bucket), self.largest)
        return self.largest

    @property
    def mean(self) -> float:
        """The mean duration in seconds; 0.0 if there are none."""
        return self.total / self.count if self.count else 0.0

    def corrected(self, interval: float) -> Histogram:
        """Returns a copy corrected for coordinated omission, as if each client sent once every `interval` seconds.

        In a closed loop, a client sends nothing while it waits for a slow answer. So the histogram lacks the operations
        that would have been slow as well. For each long duration d, the copy adds d - interval, d - 2 * interval, and
        so on down to `interval`, like HdrHistogram's copyCorrectedForCoordinatedOmission.
        """
        result = Histogram()
        result.merge(self)
        if interval <= 0:
            return result
        for bucket, count in self.counts.items():
            missed = min(_middle(bucket), self.largest) - interval
            while missed >= interval:
                result.add(missed, count)
                missed -= interval
        return result

    def as_pairs(self) -> list[tuple[int, int]]:
        """Returns (bucket number, count) for each non-empty bucket, in ascending order."""
        return sorted(self.counts.items())

    @classmethod
    def from_pairs(cls, pairs: Iterable[Iterable[int]], total: float, largest: float) -> Histogram:
        """Rebuilds a histogram from its `as_pairs()`, `total` and `largest`.

        Raises:
            ValueError: a pair is not a bucket number with a positive count.
        """
        result = cls()
        for bucket, count in pairs:
            if not (isinstance(bucket, int) and isinstance(count, int) and count > 0):
                raise ValueError(f"({bucket!r}, {count!r}) is not a bucket number with a positive count")
            result.counts[bucket] = count
            result.count += count
        result.total, result.largest = float(total), float(largest)
        return result


def merged(histograms: Iterable[Histogram]) -> Histogram:
    result = Histogram()
    for histogram in histograms:
        result.merge(histogram)
    return result


def summary(histogram: Histogram) -> Mapping[str, float]:
    """Returns the mean, the usual percentiles and the maximum, in seconds."""
    return {
        "mean": histogram.mean,
        "p50": histogram.percentile(50),
        "p95": histogram.percentile(95),
        "p99": histogram.percentile(99),
        "p99.9": histogram.percentile(99.9),
        "max": histogram.largest,
    }


def _middle(bucket: int) -> float:
    exponent, place = divmod(bucket, _BUCKETS_AN_OCTAVE)
    return math.ldexp(0.5 + (place + 0.5) / (2 * _BUCKETS_AN_OCTAVE), exponent)
