"""Drawings for the pages: SVG that is text, follows the reader's light or dark scheme, loads nothing, and fits a phone.

    drawing = Drawing(400, 200, "What it shows, for those who do not see it")
    drawing.box(20, 20, 120, 40, "Raft", "one server", kind="code")
    drawing.svg()

A drawing is at most `WIDEST` units wide, so that its text stays readable on a phone. A text that would not fit its
place in a wide font is an error.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from html import escape
from typing import Literal

__all__ = ["WIDEST", "Drawing", "Kind", "text_width", "wrapped"]

WIDEST = 420
"""The greatest width in units. A phone has about 350 CSS pixels for a figure."""

Kind = Literal["plain", "code", "judge", "world", "data", "bad"]

_LIGHT = {
    "paper": "#ffffff", "edge": "#d0d7de", "ink": "#1f2328", "dim": "#57606a", "plain": "#f3f4f6",
    "plain-edge": "#8c959f", "code": "#ddf4e4", "code-edge": "#1a7f37", "judge": "#dcebff", "judge-edge": "#0b5cad",
    "world": "#fff0cf", "world-edge": "#9a6700", "data": "#efe3ff", "data-edge": "#7d3fb5",
    "bad": "#ffe1e0", "bad-edge": "#c01c28",
}  # fmt: skip
_DARK = {
    "paper": "#0d1117", "edge": "#30363d", "ink": "#e6edf3", "dim": "#9aa4af", "plain": "#1b2129",
    "plain-edge": "#7d8590", "code": "#12331d", "code-edge": "#56d364", "judge": "#10294a", "judge-edge": "#79c0ff",
    "world": "#3a2d0c", "world-edge": "#e3b341", "data": "#2e1f45", "data-edge": "#d2a8ff",
    "bad": "#45171a", "bad-edge": "#ff7b72",
}  # fmt: skip

_SIZES = {"": 12.0, "s": 10.5, "m": 11.0, "b": 12.0, "l": 11.0, "f": 11.0, "i": 11.5}
"""Font size by class of text: plain, small, monospaced, bold, label, label of a failure, italic."""
_WIDTHS = {"": 0.57, "s": 0.57, "m": 0.603, "b": 0.64, "l": 0.57, "f": 0.64, "i": 0.54}
"""Average width of a character by class of text, as a share of the font size, in the wide DejaVu fonts."""


def text_width(text: str, kind: str) -> float:
    """Returns the width in units that `text` has in a wide font. `kind` is a class of `_SIZES`."""
    return len(text) * _SIZES[kind] * _WIDTHS[kind]


def wrapped(text: str, room: float, kind: str) -> list[str]:
    """Returns `text` as one line of at most `room` units, or else as two lines that are about equally long.

    Raises:
        ValueError: two lines are not enough.
    """
    if text_width(text, kind) <= room:
        return [text]
    words = text.split(" ")
    splits = [[" ".join(words[:count]), " ".join(words[count:])] for count in range(1, len(words))]
    fitting = [lines for lines in splits if all(text_width(line, kind) <= room for line in lines)]
    if not fitting:
        raise ValueError(f"{text!r} does not fit into two lines of {room:g}")
    # A break is least disturbing after a sentence or a call.
    natural = [lines for lines in fitting if lines[0].endswith((".", ")"))]
    return min(natural or fitting, key=lambda lines: max(map(len, lines)))


class Drawing:
    """A drawing of `width` by `height` units.

    Args:
        height: may be changed later, if it depends on what is drawn.
        title: describes the drawing to readers who cannot see it.

    Raises:
        ValueError: the drawing is too wide. Its methods raise it too, if something does not fit.
    """

    def __init__(self, width: int, height: int, title: str) -> None:
        if width > WIDEST:
            raise ValueError(f"the drawing is {width} wide; a phone shows {WIDEST} at most")
        self.width, self.height, self.title = width, height, title
        self._pieces: list[str] = []

    def text(
        self,
        x: float,
        y: float,
        text: str,
        kind: str = "",
        *,
        anchor: str = "start",
        dim: bool = False,
        colour: str = "",
    ) -> None:
        """Draws a line of text with its base line at `y`.

        Args:
            kind: a class of `_SIZES`.
            anchor: start, middle or end.
            colour: the name of a colour of `_LIGHT`, instead of the usual ink.
        """
        width = text_width(text, kind)
        left = x - {"start": 0.0, "middle": width / 2, "end": width}[anchor]
        if left < 4 or left + width > self.width - 4:
            raise ValueError(f"{text!r} goes from {left:.0f} to {left + width:.0f}, of {self.width}")
        names = " ".join(name for name in (kind, "dim" if dim else "") if name)
        looks = f' class="{names}"' if names else ""
        looks += f' text-anchor="{anchor}"' if anchor != "start" else ""
        looks += f' style="fill: var(--{colour})"' if colour else ""
        self._pieces.append(f'<text x="{x:g}" y="{y:g}"{looks}>{escape(text, quote=False)}</text>')

    def box(
        self,
        x: float,
        y: float,
        width: float,
        height: float,
        *lines: str,
        kind: Kind = "plain",
        dashed: bool = False,
        first: str = "b",
        rest: str = "s",
    ) -> None:
        """Draws a box with centred lines of text: the first of class `first`, the others of class `rest`."""
        dashes = ' stroke-dasharray="5 4"' if dashed else ""
        self._pieces.append(
            f'<rect x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}" rx="5" '
            f'style="fill: var(--{kind}); stroke: var(--{kind}-edge)"{dashes}/>'
        )
        step = 15
        top = y + height / 2 - step * (len(lines) - 1) / 2 + 4
        for number, line in enumerate(lines):
            looks = rest if number else first
            taken = text_width(line, looks)
            if taken > width - 6:
                raise ValueError(f"{line!r} needs {taken:.0f} of the {width - 6:g} that its box has")
            self.text(x + width / 2, top + number * step, line, looks, anchor="middle")

    def bar(self, x: float, y: float, width: float, height: float, kind: Kind) -> None:
        """Draws a filled bar without an edge."""
        self._pieces.append(
            f'<rect x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}" rx="2" style="fill: var(--{kind}-edge)"/>'
        )

    def remark(self, top: float, text: str) -> float:
        """Draws an explanation in a band across the drawing, and returns the band's lower edge."""
        margin, step = 6, 14
        lines = wrapped(text, self.width - 4 * margin, "i")
        height = step * len(lines) + 5
        self.cover(margin, top, self.width - 2 * margin, height, "judge")
        for number, line in enumerate(lines, 1):
            self.text(self.width / 2, top + step * number - 1, line, "i", anchor="middle")
        return top + height

    def cover(self, x: float, y: float, width: float, height: float, colour: str = "paper") -> None:
        """Hides what lies in a rectangle, to make room for a text."""
        self._pieces.append(
            f'<rect x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}" style="fill: var(--{colour})"/>'
        )

    def dot(self, x: float, y: float) -> None:
        self._pieces.append(f'<circle cx="{x:g}" cy="{y:g}" r="4.5" style="fill: var(--ink)"/>')

    @contextlib.contextmanager
    def underneath(self) -> Iterator[None]:
        """Puts what is drawn inside the `with` block behind everything that was drawn before."""
        earlier, self._pieces = self._pieces, []
        yield
        self._pieces += earlier

    def line(self, *points: tuple[float, float], kind: str = "dim", dashed: bool = False, width: float = 1.4) -> None:
        """Draws a line through these points."""
        self._path(points, kind, dashed, width)

    def arrow(self, *points: tuple[float, float], kind: str = "ink", dashed: bool = False) -> None:
        """Draws a line through these points, with an arrowhead at the last."""
        self._path(points, kind, dashed)
        (x0, y0), (x1, y1) = points[-2:]
        length = ((x1 - x0) ** 2 + (y1 - y0) ** 2) ** 0.5
        dx, dy = (x1 - x0) / length * 7, (y1 - y0) / length * 7
        corners = [(x1, y1), (x1 - dx - dy / 2, y1 - dy + dx / 2), (x1 - dx + dy / 2, y1 - dy - dx / 2)]
        shape = " ".join(f"{x:.1f},{y:.1f}" for x, y in corners)
        self._pieces.append(f'<polygon points="{shape}" style="fill: var(--{kind})"/>')

    def _path(self, points: Sequence[tuple[float, float]], kind: str, dashed: bool, width: float = 1.4) -> None:
        shape = " ".join(f"{x:g},{y:g}" for x, y in points)
        dashes = ' stroke-dasharray="4 3"' if dashed else ""
        self._pieces.append(
            f'<polyline points="{shape}" style="fill: none; stroke: var(--{kind}); stroke-width: {width:g}"{dashes}/>'
        )

    def svg(self) -> str:
        """The drawing as the text of an SVG file."""
        light, dark = (" ".join(f"--{name}: {value};" for name, value in each.items()) for each in (_LIGHT, _DARK))
        head = f"""<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {self.width} {self.height}" \
width="{self.width}" height="{self.height}" role="img">
<title>{escape(self.title, quote=False)}</title>
<style>
svg {{ {light} }}
@media (prefers-color-scheme: dark) {{ svg {{ {dark} }} }}
text {{ font-family: system-ui, "Segoe UI", Roboto, "Helvetica Neue", "DejaVu Sans", sans-serif; font-size: 12px;
  fill: var(--ink); }}
.b {{ font-weight: 600; }} .s {{ font-size: 10.5px; }} .dim {{ fill: var(--dim); }}
.l {{ font-size: 11px; }} .f {{ font-size: 11px; font-weight: 700; }} .i {{ font-size: 11.5px; font-style: italic; }}
.m {{ font-family: ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; font-size: 11px; }}
</style>
<rect x=".5" y=".5" width="{self.width - 1}" height="{self.height - 1}" rx="6" \
style="fill: var(--paper); stroke: var(--edge)"/>"""
        return "\n".join([head, *self._pieces, "</svg>\n"])
