"""Finds the statements on which a failure depends, because they supplied a value or decided a branch on the way to it.

That a statement is shown in a report is not enough: a handler may also count its calls, or choose how long to sleep.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from tester.report.causes.backward_slice import backward_slice
from tester.report.causes.dependencies import Dependencies, Edge
from tester.report.causes.steps import Step


class Influence(NamedTuple):
    """A statement that ran on `host`. `sites` has the `file:line` of each of its lines."""

    host: str
    sites: frozenset[str]


def influences_on(
    graph: Dependencies, starts: Iterable[Sequence[Step]], is_suspect: Callable[[Step], bool]
) -> list[Influence]:
    """Returns the statements on which `starts` depend, the nearest first. See `backward_slice` for the arguments."""
    steps = backward_slice(graph, starts, is_suspect, ignored_edges={Edge.EFFECT})
    return list(dict.fromkeys(Influence(step.of.trail.host, frozenset(step.code.sites)) for step in steps))
