"""Writes a run's timeline as one HTML page, which needs no network and no server.

    Reading --page_data--> JSON, deflated --> page/page.html with styles, scripts and the data in it --> one file

Time runs from left to right. Each server has a lane with its role, term and log, and each clerk one with its
operations. Messages are arrows, and faults are bands. A panel shows the state of all servers at the cursor. All texts
are computed here, and the page only draws them. It is built with the kit in `tester.pages`.
"""

from __future__ import annotations

import os
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any

from labrpc.verdict import Verdict
from tester.judge.linearizability import LINEARIZABLE, time_of_failure
from tester.pages.document import chart_page, source
from tester.pages.markup import filled, join, tag
from tester.porcupine.linearization_info import LinearizationInfo
from tester.porcupine.model import Model, NondeterministicModel
from tester.timeline.page_data import data_of
from tester.trace.run_elements import Reading

__all__ = ["page_html", "write_page"]

_SCRIPTS = (
    "data.js", "view.js", "lanes.js", "annotation_bars.js", "lock_bars.js", "operations.js", "arrows.js", "drawing.js",
    "shard_bands.js", "tooltips.js", "events.js", "panel.js", "search.js", "page.js",
)  # fmt: skip
"""The page's scripts in the order in which they run. Together they are one JavaScript module."""


def write_page(
    reading: Reading,
    path: str | os.PathLike[str],
    *,
    title: str,
    verdict: Verdict | None = None,
    verdict_at: int | None = None,
    facts: Mapping[str, str] = MappingProxyType({}),
    operations_verdict: tuple[Model | NondeterministicModel, LinearizationInfo] | None = None,
) -> None:
    """Writes the page to `path`, in UTF-8. The other arguments are those of `page_html`."""
    page = page_html(
        reading,
        title=title,
        verdict=verdict,
        verdict_at=verdict_at,
        facts=facts,
        operations_verdict=operations_verdict,
    )
    with open(path, "w", encoding="utf-8", newline="\n") as file:
        file.write(page)


def page_html(
    reading: Reading,
    *,
    title: str,
    verdict: Verdict | None = None,
    verdict_at: int | None = None,
    facts: Mapping[str, str] = MappingProxyType({}),
    operations_verdict: tuple[Model | NondeterministicModel, LinearizationInfo] | None = None,
) -> str:
    """The whole page as text, with its styles, scripts and data.

    Args:
        title: names the run, for example by its test.
        verdict: what a failed run ended with; None: the run passed.
        verdict_at: ns since the run began. The page opens just before it. By default it is the end of a failed run, or
            the return of the operation that the verdict blames.
        facts: more about the run, such as its seed and the command that replays it.
        operations_verdict: the model, and what the checker found out about the clerks' operations. The page then shows
            the order in which they took effect, or the operation that has no place in any order.

    Raises:
        ValueError: `verdict_at` is not a time of the run.
    """
    if verdict_at is None and verdict is not None:
        verdict_at = min(time_of_failure(verdict) or reading.end, reading.end)
    if verdict_at is not None and not 0 <= verdict_at <= reading.end:
        raise ValueError(f"verdict_at {verdict_at} is not in 0..{reading.end}; give ns since the run began")
    named = frozenset(verdict.events if verdict else ())
    data = data_of(reading, verdict_at=verdict_at, named=named, operations_verdict=operations_verdict)
    body = filled(
        source("tester.timeline", "page.html"),
        title=title,
        verdict=verdict.text if verdict else "",
        history=_history(data, verdict, operations_verdict),
        facts=join(join([tag("dt", name), tag("dd", fact)]) for name, fact in facts.items()),
    )
    css, js = source("tester.timeline", "page.css"), source("tester.timeline", *_SCRIPTS)
    return chart_page(title, body, css=css, js=js, data=data)


def _history(
    data: dict[str, Any],
    verdict: Verdict | None,
    operations_verdict: tuple[Model | NondeterministicModel, LinearizationInfo] | None,
) -> str:
    """Why the clerks' history is not linearizable; "" if it is, or if the verdict says it already."""
    why = operations_verdict and operations_verdict[1].explanation
    if not why or (verdict is not None and verdict.breaks(LINEARIZABLE)):
        return ""
    return f"The clerks' history is not linearizable: {data['order']['explanation']}"
