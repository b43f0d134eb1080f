"""The kit for pages: text stays text, and a chart needs nothing of the pages that draw with it."""

from __future__ import annotations

import re
from typing import Any

import pytest

from tester.base.pages.document import chart_page, static_page
from tester.base.pages.markup import Markup, filled, tag
from tests.harness.conftest import ROOT
from tests.harness.pages import HOSTILE, Page, assert_loads_nothing, data_of, settle

NOTHING = Markup()


def test_a_template_escapes_text_and_takes_markup_as_it_is():
    made = filled("<p>{{text}} {{markup}} {{text}}</p>", text="<b>{{markup}}", markup=tag("i", "a & b"))
    assert made == "<p>&lt;b&gt;{{markup}} <i>a &amp; b</i> &lt;b&gt;{{markup}}</p>"


@pytest.mark.parametrize("parts", [{}, {"name": "", "other": ""}], ids=["missing", "unused"])
def test_parts_that_do_not_match_the_template_are_refused(parts):
    with pytest.raises(ValueError, match=r"the template names \['name'\]"):
        filled("{{name}}", **parts)


@pytest.mark.parametrize("value", HOSTILE.values(), ids=HOSTILE.keys())
def test_no_text_adds_an_element_and_data_arrives_unchanged(value):
    text = chart_page(value, value, css=NOTHING, js=NOTHING, data={value: value})
    assert_loads_nothing(text)
    assert Page(text).tags == Page(chart_page("", "", css=NOTHING, js=NOTHING, data={})).tags
    assert data_of(text.encode().decode()) == {value: value}


def test_a_static_page_may_run_no_script():
    text = static_page("a title", "a text", css=NOTHING)
    assert_loads_nothing(text)
    assert "script" not in text


BODY = Markup("""<p><button id="zoom-in">+</button><button id="zoom-out">-</button><button id="whole">0</button></p>
<main><canvas id="chart"></canvas></main><canvas id="overview"></canvas>""")

SMALLEST = Markup("""
view.span = await pageData();
startChart({
  layOut() { lanes = [{ number: 0, top: 0, height: 40 }]; },
  draw(c) { drawAxis(c, String); },
  drawOverview() {},
});
fit();
Object.assign(window, { view, linearizationPoints });
""")


@pytest.fixture
def smallest(open_in_browser, tmp_path) -> Any:
    """The least that a page with a chart can be."""
    path = tmp_path / "page.html"
    path.write_text(chart_page("a chart", BODY, css=NOTHING, js=SMALLEST, data=[0, 90]), encoding="utf-8")
    page = open_in_browser(path)
    page.wait_for_selector("html[data-ready]")
    return page


@pytest.mark.slow
def test_a_page_of_its_own_zooms_and_stays_within_its_span(smallest):
    smallest.click("#zoom-in")
    assert smallest.evaluate("[view.from, view.to]") == [15, 75]
    smallest.mouse.move(1200, 300)
    smallest.mouse.down()
    smallest.mouse.move(200, 300)
    smallest.mouse.up()
    assert smallest.evaluate("[view.from, view.to]") == pytest.approx([30, 90])
    smallest.keyboard.press("0")
    settle(smallest)
    assert smallest.evaluate("[view.from, view.to]") == [0, 90]


@pytest.mark.slow
def test_linearization_points_are_in_order_and_before_what_is_left_out(smallest):
    def points(placed: list[int], begin: list[int], end: list[int]) -> list[float]:
        return smallest.evaluate("(given) => [...linearizationPoints(...given, 100)]", [placed, begin, end])

    assert points([0, 1], [0, 20], [10, 40]) == [5, 30]
    assert points([1, 0], [0, 0], [30, 90]) == [10, 20]  # both before the return of the second
    assert points([0], [0, 0], [90, 10]) == [5]
    assert points([0], [50], [1000]) == [75]


def test_each_rule_for_selecting_text_has_the_form_that_safari_knows():
    sheets = [file for folder in ("tester", "kvraft", "docs/site") for file in (ROOT / folder).rglob("*.css")]
    text = "".join(sheet.read_text(encoding="utf-8") for sheet in sheets)
    assert re.findall(r"-webkit-user-select: (\w+)", text) == re.findall(r"(?<!-)user-select: (\w+)", text) != []
