"""Writes a run's timeline as one HTML page, which needs no network and no server.

    RunTrace --page_data--> JSON, deflated --> page/page.html with styles, scripts and the data in it --> one file

A failure's page opens on its story, with the picture of state below it and the code of a call beside it.

The other view is a chart of the whole run, in which time runs from left to right. Each server has a lane with its role
and term, and each clerk one with its operations. Messages are arrows, and faults are bands. Panels show the servers'
logs, fields and code at the cursor. All texts are computed here, and the page only draws them. It is built with the kit
in `tester.base.pages`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from types import MappingProxyType
from typing import Any

from msgspec.structs import replace
from rich.console import Console
from rich.segment import Segment

from labrpc.analysis.recording.recording import Recording
from labrpc.base.output_paths import write_output
from labrpc.base.verdict import Verdict
from tester.base.pages.document import chart_page, source
from tester.base.pages.markup import Markup, filled, join, tag
from tester.base.text import clauses
from tester.engine.risks import earlier_sentence
from tester.judge.linearizability import LINEARIZABLE, SERIALIZABLE, time_of_failure
from tester.judge.recoverable import OF_SAVES
from tester.porcupine.evidence.explain import explanation_in_seconds
from tester.porcupine.evidence.linearization_info import LinearizationInfo
from tester.porcupine.model import Model
from tester.report.causes.chain import Link
from tester.report.drawings.page_calls import calls_html
from tester.report.drawings.page_cause import NO_CAUSE, PageCause, cause_of
from tester.report.drawings.page_code import code_of
from tester.report.drawings.page_data import data_of
from tester.report.drawings.page_story import story_html
from tester.report.drawings.pictures.picture import Picture
from tester.report.drawings.short_names import ShortNames
from tester.trace.run_elements import RunTrace

_SCRIPTS = (
    "data.js",
    "view.js",
    "lanes.js",
    "annotation_bars.js",
    "lock_bars.js",
    "operations.js",
    "arrows.js",
    "drawing.js",
    "shard_bands.js",
    "tooltips.js",
    "events.js",
    "cause_marks.js",
    "cause_chain.js",
    "axis.js",
    "panel.js",
    "logs.js",
    "code.js",
    "search.js",
    "story.js",
    "link.js",
    "page.js",
)
"""The scripts that show one run, in their order. Together they are the body of `showRun(data)`."""


def write_page(trace: RunTrace, path: Path, **options: Any) -> None:
    write_output(path, page_html(trace, **options))


def page_html(
    trace: RunTrace,
    *,
    title: str,
    verdict: Verdict | None = None,
    facts: Mapping[str, str] = MappingProxyType({}),
    operations_verdict: tuple[Model, LinearizationInfo] | None = None,
    cause: PageCause = NO_CAUSE,
    recording: Recording | None = None,
    picture: Picture | None = None,
    has_history_page: bool = False,
) -> str:
    """Returns the whole page as HTML, with its styles, scripts and data.

    Args:
        title: names the run, for example by its test.
        verdict: the verdict of a failed run, or None if the run passed. The chart opens at the events that the
            verdict and `cause` name.
        facts: more about the run, such as its seed and the command that replays it.
        operations_verdict: the model, and the checker's result for the clerks' operations. The page then shows the
            order in which they took effect.
        cause: the story, chain, remarks, findings, data races and clues.
        recording: the fields and lines of the code under test.
        picture: is shown below the story. Its terms keep their colours in the chart.
        has_history_page: whether to link to a `history.html` in the same folder.
    """
    names = ShortNames(trace)
    verdict_text = names.in_text(verdict.text) if verdict else ""
    cause = _with_remarks(cause, verdict, operations_verdict[1] if operations_verdict else None, names)
    story_view = _story_view(cause, picture, names)
    if names.legend:  # the chart and its search have the ids themselves
        facts = {**facts, "names": names.legend}
    verdict_at = None if verdict is None else min(time_of_failure(verdict) or trace.end, trace.end)
    data = data_of(
        trace, verdict_at=verdict_at, verdict=verdict, operations_verdict=operations_verdict, picture=picture
    )
    data |= {"cause": cause_of(cause, verdict, recording), "code": code_of(recording, data["hosts"])}
    data["is_about_saves"] = verdict is not None and verdict.breaks(*OF_SAVES)
    data["disputed"] = verdict and {"index": verdict.index}
    body, css, js = timeline_parts(
        title,
        _verdict_html(verdict_text) if verdict else "",
        cause.clues,
        facts,
        story=story_view,
        link=tag("a", "The clients' history", href="history.html") if has_history_page else "",
    )
    return chart_page(title, body, css=css, js=join([js, Markup("showRun(await pageData());")]), data=data)


def _with_remarks(
    cause: PageCause, verdict: Verdict | None, info: LinearizationInfo | None, names: ShortNames
) -> PageCause:
    """Adds the other rules that the run has violated to the remarks, and shortens the ids in all texts."""
    remarks = [("earlier", earlier_sentence(verdict)), *filter(None, [cause.best_remark]), *cause.remarks]
    if info and info.explanation and not (verdict and verdict.breaks(LINEARIZABLE, SERIALIZABLE)):
        remarks.append(("also", f"the clerks' history is not linearizable: {explanation_in_seconds(info)}"))
    return replace(
        cause,
        remarks=[(title, names.in_text(text)) for title, text in remarks if text],
        findings=[finding._replace(text=names.in_text(finding.text)) for finding in cause.findings],
        clues=[names.in_text(clue) for clue in cause.clues if all(clue != text for _, text in remarks)],
    )


def _verdict_html(text: str) -> Markup:
    """Only the first clause is loud, as in the terminal. The others are its evidence."""
    first = clauses(text, 0)[0]
    evidence = text.removeprefix(first)
    return join([first, tag("span", evidence) if evidence else ""])


def _story_view(cause: PageCause, picture: Picture | None, names: ShortNames) -> Markup:
    """Returns the first view, or nothing if it would have only code, which the chart's panels show too."""
    story = story_html(names.in_story(cause.story)) if cause.story else ""
    drawn = picture_html(names.in_picture(picture)) if picture else ""
    if not story and not drawn:
        return Markup("")
    calls = [names.in_call(call) for call in _calls_with_rows(cause)]
    return join([tag("div", story, drawn, id="story-column"), calls_html(replace(cause, chain=calls))])


def _calls_with_rows(cause: PageCause) -> Sequence[Link]:
    """Leaves the further calls to the chart. In a failure saved without a story, no call has a row, and all stay."""
    numbers = [event.call for event in cause.story.events if event.call] if cause.story else []
    if not numbers:
        return cause.chain
    return [call for number, call in cause.numbered_chain() if number <= max(numbers)]


def timeline_parts(
    title: str,
    verdict: str = "",
    clues: Sequence[str] = (),
    facts: Mapping[str, str] = MappingProxyType({}),
    controls: str = "",
    *,
    story: str = "",
    link: str = "",
) -> tuple[Markup, Markup, Markup]:
    """Returns the body, the styles, and the script that defines `showRun(data)`. `controls` go above the chart."""
    body = filled(
        source("tester.report.drawings", "page.html"),
        title=title,
        verdict=verdict,
        clues=join(tag("p", clue) for clue in clues),
        facts=join(join([tag("dt", name), tag("dd", fact)]) for name, fact in facts.items()),
        opened=Markup(" open" if "note" in facts else ""),  # a note, such as that events are left out, must be seen
        controls=controls,
        story=story,
        story_hidden=Markup("" if story else " hidden"),
        link=link,
    )
    run = Markup(f"function showRun(data) {{\n{source('tester.report.drawings', *_SCRIPTS)}\n}}\n")
    return (
        body,
        source("tester.report.drawings", "page.css", "insides.css", "cause.css", "story.css", "picture.css"),
        join([source("tester.report.drawings", "state.js"), run]),
    )


# ------------------------------------------------------------------
# Converts a failure's picture to HTML, so that the page shows what the terminal shows.


def picture_html(picture: Picture) -> Markup:
    console = Console()
    lines = (
        Segment.simplify(Segment.apply_style(line.render(console), console.get_style(line.style)))
        for line in picture.fitted()
    )
    heading = tag("h2", f"{picture.title} ", tag("span", picture.subtitle))
    drawing = tag("pre", join((join(map(_span, line)) for line in lines), "\n"))
    return tag("section", heading, drawing, id="picture", tabindex=0, aria_label="A picture of the failure")


def _span(segment: Segment) -> str:
    """Names the colours by classes, because the page has its own shades for light and dark mode."""
    if not (style := segment.style):
        return segment.text
    colour = f"on-{style.bgcolor.name}" if style.bgcolor else style.color.name if style.color else ""
    classes = filter(None, (colour, "bold" if style.bold else "", "dim" if style.dim else ""))
    return tag("span", segment.text, **{"class": " ".join(classes)})
