"""Computes how long annotations lasted: until the code ended them, or until their server or the run stopped.

    Annotated, AnnotationEnded, Booted, Stopped, in order --take--> End(which annotation, when, what ended it)

Memory use is bounded, because there is a limit to how much one incarnation of a host may print.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from labrpc.wire.journal import Annotated, AnnotationEnded, Booted, Stopped


class End[T](NamedTuple):
    """`annotation` lasted until `at` ns. `by` is what ended it: code, crash, shutdown, or run (the end of the run)."""

    annotation: T
    at: int
    by: str


class OpenAnnotations[T]:
    """The annotations that have not ended yet. `T` is the type by which the caller identifies an annotation."""

    def __init__(self) -> None:
        self._open: dict[str, dict[int, tuple[T, bool]]] = {}

    def take(self, event: Any, annotation: T | None = None) -> list[End[T]]:
        """Processes `event`, and returns the annotations that it ends.

        Args:
            annotation: the caller's reference to the new annotation, if `event` begins one.
        """
        kind = type(event)
        if kind is Annotated:
            if event.number and annotation is not None:
                self._open.setdefault(event.host, {})[event.number] = annotation, event.lasts
        elif kind is AnnotationEnded:
            begun = self._open.get(event.host, {}).pop(event.number, None)
            return [] if begun is None else [End(begun[0], event.at, "code")]
        elif kind is Stopped:
            return self._lasting(event.host, event.at, event.how)
        elif kind is Booted:
            self._open.pop(event.host, None)
        return []

    def finish(self, at: int) -> list[End[T]]:
        """Ends and returns the annotations that lasted to the end of the run, which is at `at` ns."""
        return [end for host in sorted(self._open) for end in self._lasting(host, at, "run")]

    def _lasting(self, host: str, at: int, by: str) -> list[End[T]]:
        return [End(annotation, at, by) for annotation, lasts in self._open.pop(host, {}).values() if lasts]


_ENDED_BY = {"crash": ", to the crash", "shutdown": ", to the shutdown", "run": ", to the end of the run"}


def duration_of(ns: int, by: str) -> str:
    """Formats the duration of an annotation, as in `12.3 ms, to the crash`. `by` is the cause of its end; see `End`."""
    size, unit = next(
        ((size, unit) for size, unit in ((10**9, "s"), (10**6, "ms"), (1000, "µs")) if ns >= size), (1, "ns")
    )
    return f"{ns / size:.4g} {unit}{_ENDED_BY.get(by, '')}"
