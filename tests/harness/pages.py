"""What tests check in HTML pages, in their text and in a browser."""

from __future__ import annotations

import base64
import itertools
import json
import zlib
from html.parser import HTMLParser
from typing import Any, NamedTuple

import pytest

HOSTILE = {
    "end of script": "</script><script>alert(1)</script>",
    "quotes": "\"'`${1}\\",
    "lines": "a\nb\r\n\u2028\u2029\x00",
    "lone surrogate": "\ud800",
    "placeholder": "{{css}}{{js}}{{data}}",
    "markup": "&lt;<b>bold</b>",
    "comment": "<!-- <script>",
}
"""Texts that a page must show as they are. The last one would hide the rest of the page."""

IN_LIGHT_AND_DARK = pytest.mark.parametrize("color_scheme", ["light", "dark"])

LAPTOP = {"width": 1366, "height": 768}


class Page(HTMLParser):
    """A page's scripts, texts, tags, and the files that it would load."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.scripts: list[tuple[dict[str, str | None], str]] = []
        self.loads: list[tuple[str, str, str | None]] = []
        self.tags: list[str] = []
        self.texts: list[str] = []
        self._script: dict[str, str | None] | None = None
        self.feed(text)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        self.loads += [(tag, name, value) for name, value in attrs if name in ("src", "href", "srcset", "action")]
        self._script = dict(attrs) if tag == "script" else None

    def handle_data(self, data: str) -> None:
        if self._script is None:
            self.texts.append(data)
        else:
            self.scripts.append((self._script, data))

    def handle_endtag(self, tag: str) -> None:
        if tag == "script":
            self._script = None


def assert_loads_nothing(text: str) -> None:
    """Demands that a page loads no other file."""
    assert Page(text).loads == []
    for loader in ("http:", "https:", "//cdn", "url(", "@import", "fetch(", "XMLHttpRequest", "WebSocket", "import("):
        assert loader not in text
    assert "default-src 'none'" in text


def data_of(page: str) -> dict[str, Any]:
    """The data that a page with a chart contains."""
    (text,) = [text for attributes, text in Page(page).scripts if attributes.get("id") == "data"]
    return json.loads(zlib.decompress(base64.b64decode(text)))


def settle(page: Any) -> None:
    """Waits until the browser has drawn a change and the page has updated its address.

    The page itself reports this after all that it had begun, so a slow machine only takes longer.
    """
    page.evaluate(
        """() => new Promise((done) =>
            requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done, 200))))"""
    )


class ChartText(NamedTuple):
    """A text on the chart, and the box of its ink in the chart's px."""

    text: str
    left: float
    top: float
    right: float
    bottom: float


_TEXTS = """async () => {
    const frames = () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    await frames();
    const chart = document.getElementById("chart");
    const [c, drawing] = [chart.getContext("2d"), CanvasRenderingContext2D.prototype];
    let texts = [];
    c.clearRect = (...box) => { texts = []; drawing.clearRect.apply(c, box); };
    c.fillText = (text, x, y) => {
        const ink = c.measureText(text);
        texts.push([text.trim(), x - ink.actualBoundingBoxLeft, y - ink.actualBoundingBoxAscent,
            x + ink.actualBoundingBoxRight, y + ink.actualBoundingBoxDescent]);
        drawing.fillText.call(c, text, x, y);
    };
    chart.dispatchEvent(new WheelEvent("wheel", { altKey: true })); // scrolls by nothing
    await frames();
    delete c.fillText;
    delete c.clearRect;
    return texts;
}"""


def chart_texts(page: Any) -> list[ChartText]:
    """All texts of the chart's next frame. The browser measures them, not the page's own code."""
    return [ChartText(*each) for each in page.evaluate(_TEXTS) if each[0]]


def overlaps(texts: list[ChartText]) -> list[tuple[str, str]]:
    """The pairs that share more than one px in both directions. The browser rounds each box outwards."""
    assert texts
    return [
        (a.text, b.text)
        for a, b in itertools.combinations(texts, 2)
        if min(a.right, b.right) - max(a.left, b.left) > 1 and min(a.bottom, b.bottom) - max(a.top, b.top) > 1
    ]
