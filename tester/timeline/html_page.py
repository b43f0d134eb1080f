"""Writes a run's timeline as one HTML page, which needs no network and no server.

    Reading --page_data--> JSON, deflated --> page/page.html with styles, scripts and the data in it --> one file

Time runs from left to right. Each server has a lane with its role, term and log, and each clerk one with its
operations. Messages are arrows, and faults are bands. A panel shows the state of all servers at the cursor. All texts
are computed here, and the page only draws them. It is built with the kit in `tester.pages`.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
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


def write_page(reading: Reading, path: Path, **options: Any) -> None:
    """Writes the page to `path`, in UTF-8. `options` are those of `page_html`."""
    path.write_text(page_html(reading, **options), encoding="utf-8", newline="\n")


def page_html(
    reading: Reading,
    *,
    title: str,
    verdict: Verdict | None = None,
    facts: Mapping[str, str] = MappingProxyType({}),
    operations_verdict: tuple[Model | NondeterministicModel, LinearizationInfo] | None = None,
) -> str:
    """The whole page as text, with its styles, scripts and data.

    Args:
        title: names the run, for example by its test.
        verdict: what a failed run ended with; None: the run passed. The page opens just before the return of the
            operation that it blames, or else before the end of the run.
        facts: more about the run, such as its seed and the command that replays it.
        operations_verdict: the model, and what the checker found out about the clerks' operations. The page then shows
            the order in which they took effect, or the operation that has no place in any order.
    """
    verdict_at = None if verdict is None else min(time_of_failure(verdict) or reading.end, reading.end)
    named = frozenset(verdict.events if verdict else ())
    data = data_of(reading, verdict_at=verdict_at, named=named, operations_verdict=operations_verdict)
    is_illegal = operations_verdict is not None and operations_verdict[1].explanation
    is_news = is_illegal and not (verdict is not None and verdict.breaks(LINEARIZABLE))  # else the verdict says it
    body = filled(
        source("tester.timeline", "page.html"),
        title=title,
        verdict=verdict.text if verdict else "",
        history=f"The clerks' history is not linearizable: {data['order']['explanation']}" if is_news else "",
        facts=join(join([tag("dt", name), tag("dd", fact)]) for name, fact in facts.items()),
    )
    css, js = source("tester.timeline", "page.css"), source("tester.timeline", *_SCRIPTS)
    return chart_page(title, body, css=css, js=js, data=data)
