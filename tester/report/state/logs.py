"""Finds the list that is a Raft's log, and the field that gives the index of its first item.

The log is the list that holds the commands which the server starts, sends and applies. Each of them is an anchor:

    the server applies "x" at index 12      log[2] holds "x", so the offset is 10
    snap_index = 10, commit_index = 12      `snap_index + 0` explains that, and `commit_index - 2` is too far off
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from labrpc.analysis.recording.raft_samples import Anchor, EntryList, Sample
from labrpc.analysis.recording.recording import Log, Variable
from tester.report.state.fields import agreed, has_usual_name

_NEARLY_ALL = 0.9
"""An anchor can be wrong, for example if the test has started the same command twice."""
_SHIFTS = range(-1, 3)


class _Offset(NamedTuple):
    """The first item of the list has the index `field + shift`. Without a field, the index is always `shift`."""

    field: str
    shift: int

    def in_sample(self, sample: Sample) -> int | None:
        value = sample.fields.get(self.field) if self.field else 0
        return value + self.shift if type(value) is int else None


class _Reading(NamedTuple):
    entries: EntryList | None
    offset: int | None


class LogFields:
    """Reads the log from the samples of one run. `path` is the list's field, or "" if it is unknown."""

    def __init__(self, anchors: Sequence[Anchor]) -> None:
        self.path = _most_anchored_list(anchors)
        own_anchors = [anchor for anchor in anchors if anchor.path == self.path]
        self._offsets = _preferred(_fitting_offsets(own_anchors))
        self._is_anchored_after_a_snapshot = any(anchor.sample.has_snapshot for anchor in own_anchors)

    @property
    def offset_paths(self) -> list[str]:
        return [offset.field for offset in self._offsets if offset.field]

    def logs(self, samples: Sequence[Sample]) -> Iterator[Log | None]:
        """Yields the log in each of one incarnation's samples, or None where it is in doubt.

        A thread may be interrupted after it has cut the list, but before it has moved the offset. So a new front of
        the list counts only if the server is later seen at rest with the same front.
        """
        readings = [_Reading(sample.lists.get(self.path), self._offset_in(sample)) for sample in samples]
        calm_fronts = {_front(reading) for reading, sample in zip(readings, samples, strict=True) if sample.is_calm}
        last_reading = None
        for reading, sample in zip(readings, samples, strict=True):
            if last_reading is None or _front(reading) in calm_fronts or _continues(last_reading, reading):
                last_reading = reading
                yield _log_of(reading, sample.has_snapshot)
            else:
                yield None

    def _offset_in(self, sample: Sample) -> int | None:
        if sample.has_snapshot and not (self.offset_paths or self._is_anchored_after_a_snapshot):
            return None  # nothing shows how this design moves its offset
        return agreed(offset.in_sample(sample) for offset in self._offsets)


def _most_anchored_list(anchors: Sequence[Anchor]) -> str:
    """Other lists may hold entries too, such as those that wait to be sent, or a copy of the saved state."""
    counts = Counter(anchor.path for anchor in anchors)
    paths = [path for path, count in counts.items() if count == max(counts.values())]
    return agreed(paths) or agreed(path for path in paths if has_usual_name(path, Variable.LOG)) or ""


def _fitting_offsets(anchors: Sequence[Anchor]) -> list[_Offset]:
    """Returns the offsets that explain the most anchors. One source may contradict two others, since it has the bug."""
    anchors_by_source = Counter(anchor.source for anchor in anchors)
    hits_by_offset: dict[_Offset, Counter[str]] = defaultdict(Counter)
    for anchor in anchors:
        for field, value in (("", 0), *anchor.sample.fields.items()):
            if type(value) is int and anchor.offset - value in _SHIFTS:
                hits_by_offset[_Offset(field, anchor.offset - value)][anchor.source] += 1
    total_by_offset = {}
    for offset, hits in hits_by_offset.items():
        sources = [source for source, count in anchors_by_source.items() if hits[source] >= _NEARLY_ALL * count]
        if 2 * len(sources) > len(anchors_by_source) and "term" not in offset.field.lower():
            total_by_offset[offset] = hits.total()
    return [offset for offset, total in total_by_offset.items() if total == max(total_by_offset.values())]


def _preferred(offsets: Sequence[_Offset]) -> Sequence[_Offset]:
    """Before the first snapshot, every field that has stayed 0 fits. Only its name then tells the right one."""
    named_offsets = [offset for offset in offsets if has_usual_name(offset.field, Variable.SNAPSHOT)]
    fixed_offsets = [offset for offset in offsets if not offset.field]
    return named_offsets or fixed_offsets or offsets


def _front(reading: _Reading) -> tuple[int | None, int | None]:
    return None if reading.entries is None else reading.entries.head, reading.offset


def _continues(earlier: _Reading, later: _Reading) -> bool:
    """Whether the list has kept its front, or has got its first entry."""
    return _front(earlier) in (_front(later), (0, later.offset))


def _log_of(reading: _Reading, has_snapshot: bool) -> Log | None:
    """Returns the entries without the placeholders in front of them."""
    if reading.entries is None or reading.offset is None:
        return None
    first, runs = reading.offset, reading.entries.runs
    if runs and runs[0][0] <= 0:
        first, runs = first + runs[0][1], runs[1:]
        if first > 1 and not has_snapshot:
            return None  # these may be real entries with a wrong term
    if runs and (first < 1 or min(runs)[0] <= 0):
        return None
    return Log(max(first, 1), runs)
