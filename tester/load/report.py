"""The report of `kvraft scenario` as one HTML page that works offline: the verdict, charts over time, the faults.

Outcome ──> SVG and tables, drawn here ──> page/report.html with page/report.css ──> one file

The page of `tester scenario` has the same charts.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from labrpc.base.output_paths import write_output
from tester.base.pages.document import source, static_page
from tester.base.pages.markup import Markup, filled, join, tag
from tester.load.outcome import Outcome
from tester.load.recoveries import Happened

WIDTH, LEFT, RIGHT = 1000, 64, 8
CHART_HEIGHT = 130
LANE = 18
MOST_POINTS = 600
"""The maximum number of points on a chart's line. In a long run, each point covers several seconds."""

_Line = tuple[str, Sequence[float | None]]
"""A line's class in the style sheet, and its values. It is interrupted where a value is None."""


class Mark(NamedTuple):
    """A vertical line through all charts. `kind` is its class in the style sheet, and `text` its legend."""

    at: float
    kind: str
    text: str


def write_report(outcome: Outcome, path: Path) -> None:
    write_output(path, report_html(outcome))


def report_html(outcome: Outcome) -> str:
    footnote = tag("p", "* measured from the end of the fault, and of those that overlapped it", class_="soft")
    body = filled(
        source("tester.load", "report.html"),
        verdict=_verdict(outcome),
        charts=over_time(outcome, "node"),
        faults=_faults(outcome),
        footnote=footnote if any(fault.from_end for fault in outcome.happened) else "",
        details=_details(outcome),
    )
    return static_page(str(outcome.settings["scenario"]), body, css=source("tester.load", "report.css"))


# -------------------------------------------------------------- words


def _verdict(outcome: Outcome) -> Markup:
    held = outcome.held
    headline, kind = ("Held", "good") if held else ("Broken", "bad") if outcome.broken else ("Undecided", "doubt")
    heading = tag("h1", f"{headline}: {outcome.settings['scenario']}", class_=kind)
    rows = []
    for promise in outcome.promises:
        mark, kind = {True: ("kept", "good"), False: ("broken", "bad"), None: ("undecided", "doubt")}[promise.kept]
        rows.append(_marked(mark, kind, promise.name, promise.detail))
    if outcome.backlog is not None and outcome.backlog.is_missed:
        rows.append(_marked("missed", "doubt", "the rate", outcome.backlog.warning))
    link = ""
    if outcome.page is not None:
        link = tag("p", "Where the history is wrong: ", tag("a", "culprit.html", href=outcome.page.absolute().as_uri()))
    settings = outcome.settings
    rate = f"{settings['rate']:g} op/s" if settings.get("rate") else "closed loop"
    clients = "1 client" if settings["clients"] == 1 else f"{settings['clients']} clients"
    facts = (
        f"{settings['nodes']} nodes, {clients} ({rate}), reads {settings['reads']}, "
        f"seed {settings['seed']}, {outcome.seconds:.0f} s of load" + (", ended early" if outcome.was_stopped else "")
    )
    promises = tag("ul", *rows, class_="promises")
    return join([heading, tag("p", outcome.shows), tag("p", facts, class_="soft"), promises, link])


def _marked(mark: str, kind: str, name: str, detail: str) -> Markup:
    return tag("li", tag("span", mark, class_=f"mark {kind}"), " ", tag("b", name), tag("span", detail))


def _faults(outcome: Outcome) -> Markup:
    rows = []
    for number, fault in enumerate(outcome.happened, 1):
        when = [tag("td", text) for text in (str(number), f"{fault.began:.1f} s", f"{fault.ended - fault.began:.1f} s")]
        effect = [tag("td", text) for text in (f"{fault.gap:.2f} s", fault.recovery_text)]
        effect.append(tag("td", "" if fault.recovery is None else f"{fault.recovery / outcome.election:.1f}"))
        rows.append(tag("tr", *when, tag("td", fault.text, class_="text"), *effect, class_=fault.is_late and "late"))
    return join(rows)


def _details(outcome: Outcome) -> Markup:
    facts = [(label.replace("  ", "\N{EM SPACE}"), figure) for label, figure in outcome.figures()]
    facts.append(("election timeout", "{:g} to {:g} s".format(*outcome.settings["election"])))
    if outcome.history:
        facts.append(("history", str(outcome.history)))
    rows = [tag("tr", tag("td", name, class_="text"), tag("td", value)) for name, value in facts]
    notes = [tag("li", note) for note in outcome.notes]
    return join([tag("table", *rows, class_="numbers"), tag("ul", *notes) if notes else ""])


# -------------------------------------------------------------- charts


def over_time(outcome: Outcome, noun: str, marks: Sequence[Mark] = ()) -> Markup:
    """Draws the legend and the charts, up to the last of `marks`. `noun` is the page's word for a server."""
    seconds = max(outcome.seconds, 1.0, *(mark.at for mark in marks))
    group = max(math.ceil(len(outcome.series) / MOST_POINTS), 1)
    bands = _bands(outcome.happened, seconds)
    drawings = {"faults, and the leader": (_roles(outcome, seconds, noun), _roles_height(outcome))}
    for title, lines in _lines_by_title(outcome, group, seconds).items():
        drawings[title] = _lines(lines, seconds, group, bands), CHART_HEIGHT + 20
    figures = [_legend(marks)]
    for title, (drawing, height) in drawings.items():
        figures.append(_figure(title, join([drawing, *(_mark(mark, seconds, height - 20) for mark in marks)]), height))
    return join(figures)


def _lines_by_title(outcome: Outcome, group: int, seconds: float) -> dict[str, Sequence[_Line]]:
    """Returns the lines of each chart, which ends at `seconds`. Each value covers `group` seconds."""
    series = outcome.series
    parts = [series[start : start + group] for start in range(0, len(series), group)]
    done = [sum(second[0] for second in part) / len(part) for part in parts]
    if seconds < len(series):
        # A failure has cut the last second short. That piece alone may be too short for a rate.
        start = max(len(parts) - 2, 0) * group
        done[-1] = sum(second[0] for second in series[start:]) / (seconds - start)
    failed = [float(sum(second[1] for second in part)) for part in parts]
    # A second without an answer has no latency. A value of 0 would make a hang look quick.
    p50 = [1e3 * max(second[2] for second in part) or None for part in parts]
    p99 = [1e3 * max(second[3] for second in part) or None for part in parts]
    gaps = [max(second[5] for second in part) for part in parts]
    wait = "" if outcome.backlog is None else ", including the wait for a free client"
    charts: dict[str, Sequence[_Line]] = {
        "answers a second": [("a", done)],
        f"time of an answered operation{wait}, ms: p99, p50 below it (each second)": [("b", p99), ("a", p50)],
        "availability: the longest time without any answer, s (each second)": [("bad", gaps)],
    }
    if outcome.backlog is not None:
        waiting = outcome.backlog.series[: len(series)]  # the clients may go on for a while after the last second
        most = [float(max(waiting[start : start + group])) for start in range(0, len(waiting), group)]
        charts["backlog: operations that wait for a free client (end of each second)"] = [("b", most)]
    if any(failed):
        charts["operations without an answer, by second of their call"] = [("bad", failed)]
    return charts


def _legend(marks: Sequence[Mark]) -> Markup:
    text_by_kind = {kind: kind for kind in ("fault", "leader", "candidate", "follower", "down")}
    text_by_kind["leader"] = "leader, with its term"
    text_by_kind.update((mark.kind, mark.text) for mark in marks)
    keys = (join([tag("span", class_=f"key {kind}"), text]) for kind, text in text_by_kind.items())
    return tag("p", *keys, class_="legend soft")


def _mark(mark: Mark, seconds: float, height: float) -> Markup:
    x = _x(mark.at, seconds)
    return tag("line", class_=mark.kind, x1=x, x2=x, y1=0, y2=height)


def _figure(title: str, drawing: Markup, height: float) -> Markup:
    svg = tag("svg", drawing, viewBox=f"0 0 {WIDTH} {height}", role="img", aria_label=title)
    return tag("figure", tag("figcaption", title), tag("div", svg, class_="scroll"))


def _text(text: str, x: float, y: float, anchor: str, kind: str = "tick") -> Markup:
    return tag("text", text, class_=kind, x=round(x, 1), y=round(y, 1), text_anchor=anchor)


def _bar(kind: str, left: float, right: float, y: float, height: float, title: str = "", least: float = 1) -> Markup:
    """Returns an SVG rectangle that is at least `least` wide. `title` is its tooltip."""
    width = round(max(right - left, least), 1)
    return tag("rect", title and tag("title", title), class_=kind, x=left, y=y, width=width, height=height)


def _x(at: float, seconds: float) -> float:
    return round(LEFT + (WIDTH - LEFT - RIGHT) * min(max(at / seconds, 0), 1), 1)


def _bands(happened: Sequence[Happened], seconds: float) -> Markup:
    """Draws a background band for each period with faults. Overlapping faults share one band."""
    bands: list[tuple[float, float, bool]] = []
    for fault in sorted(happened, key=lambda fault: fault.began):
        if bands and fault.began < bands[-1][1]:
            began, ended, is_late = bands[-1]
            bands[-1] = (began, max(ended, fault.ended), is_late or fault.is_late)
        else:
            bands.append((fault.began, fault.ended, fault.is_late))
    return join(
        _bar("band late" if is_late else "band", _x(began, seconds), _x(ended, seconds), 0, CHART_HEIGHT, least=1.5)
        for began, ended, is_late in bands
    )


def _time_axis(seconds: float, y: float) -> Markup:
    step = next(step for step in (1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1800, 3600, 1e9) if seconds / step <= 12)
    marks = []
    at = 0.0
    while at <= seconds:
        x = _x(at, seconds)
        anchor = "end" if x > WIDTH - RIGHT - 14 else "middle"
        marks.append(_text(f"{at:.0f} s", x, y + 14, anchor))
        at += step
    return join(marks)


def _lines(lines: Sequence[_Line], seconds: float, group: int, bands: Markup) -> Markup:
    most = max((value or 0.0 for _, values in lines for value in values), default=0.0)
    top = _round_up(most)
    drawn = [bands]
    for part in (0.0, 0.5, 1.0):
        y = CHART_HEIGHT - (CHART_HEIGHT - 12) * part
        drawn.append(tag("line", class_="grid", x1=LEFT, x2=WIDTH - RIGHT, y1=y, y2=y))
        if most or not part:
            drawn.append(_text(f"{top * part:,.10g}", LEFT - 6, y + 4, "end"))
    for kind, values in lines:
        for has_values, stretch in itertools.groupby(enumerate(values), key=lambda point: point[1] is not None):
            if not has_values:
                continue
            corners: list[tuple[float, float]] = []
            for number, value in stretch:
                y = CHART_HEIGHT - (CHART_HEIGHT - 12) * (value or 0.0) / top
                corners += (_x(number * group, seconds), y), (_x((number + 1) * group, seconds), y)
            drawn.append(_area(kind, corners))
    return join([*drawn, _time_axis(seconds, CHART_HEIGHT)])


def _area(kind: str, corners: Sequence[tuple[float, float]]) -> Markup:
    """Draws a line through `corners`, which are (x, y), and fills the area below it."""
    points = " ".join(f"{x},{y:.1f}" for x, y in corners)
    base = f"{corners[-1][0]},{CHART_HEIGHT} {corners[0][0]},{CHART_HEIGHT}"
    area = tag("polygon", class_=f"area {kind}", points=f"{points} {base}")
    return join([area, tag("polyline", class_=f"line {kind}", points=points)])


def _round_up(most: float) -> float:
    """Rounds `most` up to 1, 2 or 5 times a power of ten, for the upper end of an axis."""
    if most <= 0:
        return 1.0
    power = 10.0 ** math.floor(math.log10(most))
    return next(step * power for step in (1, 2, 5, 10) if step * power >= most)


def _lanes(happened: Sequence[Happened]) -> list[int]:
    """Returns a lane number for each fault, such that overlapping faults are in different lanes."""
    free: list[float] = []
    lanes = []
    for fault in happened:
        lane = next((number for number, at in enumerate(free) if at <= fault.began), len(free))
        if lane == len(free):
            free.append(0.0)
        free[lane] = fault.ended
        lanes.append(lane)
    return lanes


def _roles_height(outcome: Outcome) -> float:
    return _roles_top(outcome) + int(outcome.settings["nodes"]) * LANE + 20


def _roles_top(outcome: Outcome) -> float:
    return (max(_lanes(outcome.happened), default=0) + 1) * LANE + 6


def _roles(outcome: Outcome, seconds: float, noun: str) -> Markup:
    """Draws the faults, and below them a lane for each node that shows its role over time."""
    drawn = []
    for number, (fault, lane) in enumerate(zip(outcome.happened, _lanes(outcome.happened), strict=True), 1):
        left, right = _x(fault.began, seconds), _x(fault.ended, seconds)
        kind = "fault late" if fault.is_late else "fault"
        drawn.append(_bar(kind, left, right, lane * LANE + 1, LANE - 3, fault.text, least=3))
        if right - left > 14:
            drawn.append(_text(str(number), (left + right) / 2, lane * LANE + 13, "middle", "inside fault"))
    top = _roles_top(outcome)
    nodes = int(outcome.settings["nodes"])
    for node in range(nodes):
        y = top + node * LANE
        drawn.append(_text(f"{noun} {node}", LEFT - 6, y + 13, "end"))
        changes = [(at, role, term) for at, number, role, term in outcome.roles if number == node]
        for number, (at, role, term) in enumerate(changes):
            until = changes[number + 1][0] if number + 1 < len(changes) else seconds
            left, right = _x(at, seconds), _x(until, seconds)
            if at > seconds or until <= 0:
                continue
            state = role if role == "down" or not term else f"{role}, term {term}"
            title = f"{noun} {node}: {state}, from {max(at, 0):.2f} s"
            drawn.append(_bar(f"role {role}", left, right, y + 1, LANE - 3, title))
            if role == "leader" and right - left > 26:
                drawn.append(_text(str(term), left + 4, y + 13, "start", "inside leader"))
    return join([*drawn, _time_axis(seconds, top + nodes * LANE)])
