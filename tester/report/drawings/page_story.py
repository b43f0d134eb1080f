"""Draws a story on the page, as the same sequence diagram that the terminal shows.

Each row is a CSS grid. It has a column for the time, and two columns for each lane, whose line runs between them:

    grid line   1      2      3      4      5      6
                 0.503        ┃── append ──►│

Every label has columns of its own, in which it wraps. So no label can cover another, whatever the font or the window.
"""

from __future__ import annotations

from collections.abc import Iterator

from tester.base.pages.markup import Markup, tag
from tester.report.drawings.diagram_layout import Layout, Row
from tester.report.story.events import Kind, Shape, Story, StoryEvent

MOST_COLUMNS = 7
"""Gives each server of the largest Raft tests its own lane. More would not fit beside the code on a laptop."""

_NOT_IN_THE_JOURNAL = frozenset({Kind.CHANGE, Kind.FOLD, Kind.REPEAT})


def story_html(story: Story) -> Markup:
    """Returns the diagram with its heading, or nothing if the story is empty."""
    if not story.events:
        return Markup("")
    layout = Layout(story, MOST_COLUMNS)
    heading = tag("h2", "What happened ", tag("span", story.scenario))
    rows = tag("ol", *(_row(layout, row) for row in layout.rows()))
    # A story may have no host at all, but a grid needs a column.
    lanes = f"--lanes: {max(len(layout.columns), 1)}"
    diagram = tag("div", *_lane_titles(layout), rows, id="diagram", style=lanes, tabindex=0)
    return tag("section", heading, diagram, id="story", aria_label="The events that led to the failure")


def _lane_titles(layout: Layout) -> Iterator[Markup]:
    """Only the names stay in view while the rows scroll, because the hosts may have other roles further down."""
    names, standings = [], []
    for place, column in enumerate(layout.columns):
        names.append(tag("p", column.title, style=_own_columns(place)))
        standings.append(tag("p", column.subtitle, class_=column.shape, style=_own_columns(place)))
    yield tag("div", *names, id="lane-titles")
    yield tag("div", *standings, id="standings")


def _row(layout: Layout, row: Row) -> Markup:
    if not row.hosts:
        # It interrupts the lanes, instead of covering some of them.
        parts = [tag("div", _label(layout, row), class_="banner")]
    elif layout.is_arrow(row):
        parts = [*_lanes(layout, row), *_arrow(layout, row)]
    else:
        parts = [*_lanes(layout, row), *_notes(layout, row)]
    classes = f"{row.event.kind} {_emphasis(row.event)}".strip()
    return tag("li", _time(row), *parts, class_=classes, data_call=row.event.call or None)


def _emphasis(event: StoryEvent) -> str:
    if event.is_failure:
        return "failure"
    if event.call or event.is_marked:
        return "cause"
    if event.kind == Kind.ROLE:
        return event.shapes.get(event.host, Shape.PLAIN)
    return ""


def _time(row: Row) -> Markup:
    """Returns the button that leads to the row's moment in the chart. It also says whom the row's lines connect."""
    event = row.event
    return tag(
        "button",
        row.time,
        type="button",
        class_="time",
        title="show this moment in the chart",
        aria_label=f"{row.time} {row.who}",
        data_at=event.at,
        data_host=event.host,
        data_order=0 if event.kind in _NOT_IN_THE_JOURNAL else event.order,
    )


def _label(layout: Layout, row: Row) -> Markup:
    if row.event.call:
        return tag("button", layout.label(row), type="button", class_="label", title="show the code of this call")
    return tag("span", layout.label(row), class_="label")


def _lanes(layout: Layout, row: Row) -> Iterator[Markup]:
    for place, shape in enumerate(layout.shapes(row)):
        classes = f"lane {shape} disconnected" if layout.is_disconnected(row, place) else f"lane {shape}"
        yield tag("i", class_=classes, style=_own_columns(place))


def _arrow(layout: Layout, row: Row) -> Iterator[Markup]:
    """Yields a shaft up to each receiver. The longest one that begins at the sender carries the label."""
    [source] = layout.places(row.hosts)
    for shaft in layout.shafts(row):
        label = _label(layout, row) if shaft == layout.labelled_shaft(row) else ""
        direction = "rightwards" if shaft[0] >= source else "leftwards"
        start = tag("i", class_="sender") if source in shaft else ""
        columns = _columns(*map(_line_of, shaft))
        yield tag("div", start, label, tag("i", class_="tip"), class_=f"arrow {direction}", style=columns)


def _notes(layout: Layout, row: Row) -> Iterator[Markup]:
    """Yields the row's text on the lane of each of its hosts."""
    places = layout.places(row.hosts)
    if len(places) == 1:
        yield _single_note(layout, row, places[0])
        return
    for place in places:
        yield tag("div", _label(layout, layout.part_of(row, place)), class_="note", style=_own_columns(place))


def _single_note(layout: Layout, row: Row, place: int) -> Markup:
    """Returns a note that may reach up to the next lanes. An outermost lane has only half as much room outside."""
    first, last = _line_of(place) - 2, _line_of(place) + 2
    classes = ["note"]
    if place == 0:
        first += 1
        classes.append("first")
    if place == len(layout.columns) - 1:
        last -= 1
        classes.append("last")
    return tag("div", _label(layout, row), class_=" ".join(classes), style=_columns(first, last))


def _line_of(place: int) -> int:
    """Returns the number of the grid line on which a lane runs."""
    return 3 + 2 * place


def _own_columns(place: int) -> str:
    return _columns(_line_of(place) - 1, _line_of(place) + 1)


def _columns(first_line: int, last_line: int) -> str:
    return f"grid-column: {first_line} / {last_line}"
