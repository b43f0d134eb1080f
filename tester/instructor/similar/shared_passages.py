"""Finds the passages that two works share, by the same fingerprints that measure their similarity.

A passage is a function of each work. In both, it marks the statements that make up the shared fingerprints.
"""

from __future__ import annotations

import contextlib
import itertools
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from importlib.util import decode_source
from typing import NamedTuple

from tester.instructor.similar.fingerprints import Function, Index, Place, Span, placed_functions_in
from tester.instructor.similar.pairs import Files, functions_of

_MOST_HOLDERS = 50
"""A fingerprint is looked up in at most this many functions, so that thousands of equal ones cost little."""

_LEAST_FURTHER = 3
"""A function is shown a second time, as when a copy has split it, only for this many further fingerprints."""


class Excerpt(NamedTuple):
    """A function in the file `path`. `lines` has the text of the `numbers`, and `shared` some of these numbers."""

    path: str
    numbers: range
    lines: Sequence[str]
    shared: Collection[int]


class Passage(NamedTuple):
    first: Excerpt
    second: Excerpt


class _Definition(NamedTuple):
    """A function of a work. `spans` has its fingerprints, except those that the skeleton contains."""

    path: str
    lines_of_file: Sequence[str]
    function: Function
    place: Place
    spans: Sequence[Span]

    @property
    def fingerprints(self) -> set[int]:
        return {span.fingerprint for span in self.spans}

    def excerpt(self, statements: Iterable[int]) -> Excerpt:
        numbers = self.place.lines
        shared = {number for statement in statements for number in self.place.statements[statement]}
        return Excerpt(self.path, numbers, self.lines_of_file[numbers.start - 1 : numbers.stop - 1], shared)


def shared_passages(first: Files, second: Files, skeleton: Files) -> list[Passage]:
    """Returns the passages that the works with these files share, the longest first. The skeleton's do not count."""
    index = Index()
    for files in (first, second):
        index.add(functions_of(files)[0])
    in_skeleton = index.contained_in(functions_of(skeleton)[0])
    of_first = [*_definitions_in(first, index, in_skeleton)]
    of_second = [*_definitions_in(second, index, in_skeleton)]
    holders_in_first = _holders(of_first, index)
    holders_in_second = _holders(of_second, index)
    # If a copy was padded with statements, it contains the original's fingerprints, but not the other way round.
    if _share(of_first, holders_in_second) >= _share(of_second, holders_in_first):
        passages = [*_passages(of_first, of_second, holders_in_second)]
    else:
        passages = [Passage(found.second, found.first) for found in _passages(of_second, of_first, holders_in_first)]
    return sorted(passages, key=lambda passage: -len(passage.first.shared))


def _definitions_in(files: Files, index: Index, in_skeleton: Collection[int]) -> Iterator[_Definition]:
    for path, source in sorted(files.items()):
        lines = _lines_of(source)
        for function, place in placed_functions_in(source) or ():
            spans = [span for span in index.spans_in(function) if span.fingerprint not in in_skeleton]
            yield _Definition(path, lines, function, place, spans)


def _lines_of(source: bytes) -> list[str]:
    """Splits a file where Python does. `str.splitlines` would also split it at a form feed, and shift the numbers."""
    with contextlib.suppress(SyntaxError, ValueError, LookupError):
        return decode_source(source).split("\n")
    return [line.decode(errors="replace") for line in source.splitlines()]


def _holders(definitions: Sequence[_Definition], index: Index) -> dict[int, list[int]]:
    """Maps each fingerprint to the positions of the `definitions` that contain it."""
    holders: dict[int, list[int]] = {}
    for position, definition in enumerate(definitions):
        for fingerprint in index.contained_in([definition.function]):
            holders.setdefault(fingerprint, []).append(position)
    return {fingerprint: positions[:_MOST_HOLDERS] for fingerprint, positions in holders.items()}


def _share(definitions: Iterable[_Definition], contained: Mapping[int, object]) -> float:
    fingerprints = {fingerprint for definition in definitions for fingerprint in definition.fingerprints}
    return len(fingerprints & contained.keys()) / max(len(fingerprints), 1)


def _passages(
    originals: Iterable[_Definition], copies: Sequence[_Definition], holders: Mapping[int, Sequence[int]]
) -> Iterator[Passage]:
    """Yields passages for the fingerprints of `originals` that `copies` contain. `holders` says where they are."""
    unshown = set(holders)
    for original in originals:
        least = 1
        while len(wanted := original.fingerprints & unshown) >= least:
            position = _best_copy(original, wanted, copies, holders)
            spans = [span for span in original.spans if position in holders.get(span.fingerprint, ())]
            found = wanted.intersection(span.fingerprint for span in spans)
            if len(found) < least:
                break
            yield _passage(original, copies[position], spans)
            unshown -= found
            least = _LEAST_FURTHER


def _best_copy(
    original: _Definition, wanted: Iterable[int], copies: Sequence[_Definition], holders: Mapping[int, Sequence[int]]
) -> int:
    """Returns the position of the function that has most `wanted` fingerprints, and then is most like `original`."""
    count_by_position = Counter(itertools.chain.from_iterable(holders[fingerprint] for fingerprint in wanted))

    def likeness(position: int) -> tuple[int, bool, int]:
        copy = copies[position]
        difference = abs(len(copy.function) - len(original.function))
        return count_by_position[position], copy.place.name == original.place.name, -difference

    return max(sorted(count_by_position), key=likeness)


def _passage(original: _Definition, copy: _Definition, spans: Iterable[Span]) -> Passage:
    in_original: list[int] = []
    in_copy: list[int] = []
    start = 0
    for span in spans:
        shapes = original.function[span.start : span.stop]
        # A function may repeat a statement, so the search goes on where the previous fingerprint was found.
        if positions := _positions(shapes, copy.function, start) or _positions(shapes, copy.function, 0):
            in_original += range(span.start, span.stop)
            in_copy += positions
            start = positions[0] + 1
    return Passage(original.excerpt(in_original), copy.excerpt(in_copy))


def _positions(shapes: Function, function: Function, start: int) -> list[int]:
    """Returns where `function` has these `shapes` in their order, from `start` on, or [] if it has not."""
    positions = []
    for shape in shapes:
        try:
            positions.append(function.index(shape, start))
        except ValueError:
            return []
        start = positions[-1] + 1
    return positions
