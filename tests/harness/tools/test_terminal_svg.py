"""Terminal output as an SVG picture: its text stays in place, and its lanes and arrows are shapes."""

from __future__ import annotations

from xml.etree import ElementTree

import pytest
from rich.text import Text

from tests.tools.terminal_svg import svg


def drawn(tag: str, *lines: Text) -> list[ElementTree.Element]:
    root = ElementTree.fromstring(svg(lines, width=40, title="a < b"))
    return list(root.iter(f"{{http://www.w3.org/2000/svg}}{tag}"))


def test_a_label_keeps_its_column_between_the_shapes_of_its_arrow() -> None:
    [label] = drawn("text", Text("┃─── yes, term 2 ──►│"))
    assert label.text == "yes, term 2"
    assert float(label.attrib["x"]) == pytest.approx(12 + 5 * 7.8)


def test_each_kind_of_lane_arrow_corner_and_bar_has_a_shape_of_its_own() -> None:
    outlines = [path.attrib["d"] for sign in "│┃╏┊─╌►◄╭╮╰╯▁▄█" for path in drawn("path", Text(sign))]
    assert len(set(outlines)) == len(outlines) == 15


def test_a_shape_has_the_colour_of_its_text() -> None:
    paths = drawn("path", Text.assemble(("┃", "green"), ("──►", "bold red"), ("│", "dim")))
    assert [path.get("class") for path in paths] == ["green", "red b", "red b", "d"]


def test_the_output_of_a_program_keeps_its_colours() -> None:
    [label] = drawn("text", Text.from_ansi("\x1b[1;31mfailed\x1b[0m"))
    assert label.get("class") == "red b"
