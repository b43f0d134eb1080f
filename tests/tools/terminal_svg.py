"""Draws terminal output as an SVG picture, for documents.

The picture has its own background, follows the reader's light or dark scheme, and loads nothing. It looks right in any
monospaced font, because every piece of text has a fixed position, and long pieces also have a fixed width. Lanes,
arrows, boxes and bars are shapes, because a font's own lines would leave a gap between two rows.
"""

from __future__ import annotations

import io
import re
from collections.abc import Iterable, Iterator
from html import escape

from rich.console import Console
from rich.style import Style
from rich.text import Text

_CHARACTER = 7.8
_LINE = 18
_MARGIN = 12
_LONG = 4
"""Pieces of text with more characters than this get a fixed width."""

_LANES = {"│": (1, 1), "┃": (3, 1), "╏": (3, 2), "┊": (1, 4), "┋": (3, 4), "╎": (1, 2)}
"""The thickness of each kind of lane, and the number of its dashes in one row. One dash is a solid line."""
_SHAFT = 1.2
_DASH = 0.6
"""The part of a dashed line that is drawn."""

_CORNERS = {"╭": (1, 1), "╮": (-1, 1), "╰": (1, -1), "╯": (-1, -1)}
"""The directions, rightwards and downwards, in which the two arms of each corner of a box leave its cell's middle."""

_BARS = "▁▂▃▄▅▆▇█"

_SIGNS = "".join([*_LANES, *_CORNERS, _BARS, "►◄"])
_WORD = rf"[^\s─╌{_SIGNS}]+"
_PARTS = re.compile(rf"(?P<shape>─+|╌+|[{_SIGNS}])|{_WORD}(?: {_WORD})*")
"""A shape, or words with single spaces between them. The width of a wider gap would depend on the font."""

_HEAD = """<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}" height="{height}">
<title>{title}</title>
<style>
svg {{ --paper: #ffffff; --edge: #d0d7de; --ink: #1f2328; --red: #c01c28; --green: #116329; --yellow: #7d4e00;
  --cyan: #0b5c77; --magenta: #8a2a8a; }}
@media (prefers-color-scheme: dark) {{ svg {{ --paper: #0d1117; --edge: #30363d; --ink: #e6edf3; --red: #ff7b72;
  --green: #7ee787; --yellow: #e3b341; --cyan: #79c0ff; --magenta: #d2a8ff; }} }}
text {{ font: 13px ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; fill: var(--ink); }}
path {{ fill: var(--ink); }}
.b {{ font-weight: 700; }} .d {{ opacity: .6; }}
{colours}
</style>
<rect x=".5" y=".5" width="{inner_width}" height="{inner_height}" rx="6" style="fill: var(--paper); \
stroke: var(--edge)"/>
"""

_COLOURS = {1: "red", 2: "green", 3: "yellow", 6: "cyan", 5: "magenta"}
"""The colours by their numbers in a terminal. Text that was read from a terminal's output has only these numbers."""


def svg(lines: Iterable[Text], *, width: int, title: str) -> str:
    """Returns the SVG picture of `lines`.

    Args:
        lines: each has at most `width` characters, in the colours of `_COLOURS`.
        title: describes the picture to readers who cannot see it.
    """
    drawn = list(lines)
    across, down = round(width * _CHARACTER) + 2 * _MARGIN, len(drawn) * _LINE + 2 * _MARGIN
    colours = "\n".join(f".{name} {{ fill: var(--{name}); }}" for name in _COLOURS.values())
    head = _HEAD.format(
        width=across, height=down, inner_width=across - 1, inner_height=down - 1, title=escape(title), colours=colours
    )
    console = Console(file=io.StringIO(), width=width, color_system="standard", force_terminal=True, no_color=False)
    body = [piece for number, line in enumerate(drawn) for piece in _line(line, number, console)]
    return "\n".join([head.rstrip("\n"), *body, "</svg>\n"])


def _line(line: Text, number: int, console: Console) -> Iterator[str]:
    top = _MARGIN + number * _LINE
    column = 0
    for text, style in _pieces(line, console):
        for part in _PARTS.finditer(text):
            shown, left = part[0], _MARGIN + (column + part.start()) * _CHARACTER
            if part["shape"]:
                yield f'<path d="{_outline(shown, left, top)}"{_classes(style)}/>'
                continue
            length = f' textLength="{len(shown) * _CHARACTER:.1f}"' if len(shown) > _LONG else ""
            yield f'<text x="{left:.1f}" y="{top + 13}"{_classes(style)}{length}>{escape(shown, quote=False)}</text>'
        column += len(text)


def _outline(shape: str, left: float, top: int) -> str:
    """Returns the path of one row of a lane, of a whole shaft, of an arrow's head, of a box's corner, or of a bar."""
    middle = top + _LINE / 2
    if shape == "►":
        return f"M{left:.1f} {middle - 4:g}l{_CHARACTER} 4l-{_CHARACTER} 4z"
    if shape == "◄":
        return f"M{left + _CHARACTER:.1f} {middle - 4:g}l-{_CHARACTER} 4l{_CHARACTER} 4z"
    if shape in _CORNERS:
        rightwards, downwards = _CORNERS[shape]
        centre = left + _CHARACTER / 2
        across = _rectangle(centre, middle - _SHAFT / 2, rightwards * _CHARACTER / 2, _SHAFT)
        return across + _rectangle(centre - 0.5, middle, 1, downwards * _LINE / 2)
    if shape in _BARS:
        return _rectangle(left, top + _LINE, _CHARACTER, -_LINE * (_BARS.index(shape) + 1) / len(_BARS))
    if shape in _LANES:
        thickness, dashes = _LANES[shape]
        x, step = left + (_CHARACTER - thickness) / 2, _LINE / dashes
        length = step if dashes == 1 else step * _DASH
        return "".join(_rectangle(x, top + dash * step, thickness, length) for dash in range(dashes))
    y = middle - _SHAFT / 2
    if shape.startswith("─"):
        return _rectangle(left, y, len(shape) * _CHARACTER, _SHAFT)
    return "".join(_rectangle(left + dash * _CHARACTER, y, _CHARACTER * _DASH, _SHAFT) for dash in range(len(shape)))


def _rectangle(x: float, y: float, width: float, height: float) -> str:
    return f"M{x:.1f} {y:.1f}h{width:.1f}v{height:.1f}h{-width:.1f}z"


def _pieces(line: Text, console: Console) -> Iterator[tuple[str, Style]]:
    piece, last = "", Style.null()
    for segment in line.render(console):
        style = segment.style or Style.null()
        if piece and style != last:
            yield piece, last
            piece = ""
        piece, last = piece + segment.text, style
    if piece:
        yield piece, last


def _colour(style: Style) -> str:
    if style.color is None or style.color.number is None:
        return ""
    return _COLOURS.get(style.color.number, "")


def _classes(style: Style) -> str:
    colour = _colour(style)
    names = [name for name, wanted in ((colour, bool(colour)), ("b", style.bold), ("d", style.dim)) if wanted]
    return f' class="{" ".join(names)}"' if names else ""
