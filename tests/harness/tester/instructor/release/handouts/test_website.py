"""The students' website in Chromium. All tests share one site, from the middle of a semester."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import pytest

from tester.base.course_parts import use_course
from tests.harness.conftest import ROOT
from tests.harness.docs.answers import files_with_answers
from tests.harness.docs.test_site import Links
from tests.harness.own_pytest import run_tester
from tests.harness.students_labs import files_in
from tests.harness.tester.course.handed_in import make_folder

pytestmark = pytest.mark.slow

NAME = "<i>Systems</i> & co"
RULES = f"""
name = "{NAME}"
parts = ["2A", "2B", "3A", "2C"]
late.percent_per_day = 50
part.2A = {{opens = 2020-09-01T00:00:00Z, due = 2020-09-20T12:00:00Z}}
part.2B = {{opens = 2020-09-20T00:00:00Z, due = 2020-10-10T12:00:00Z}}
part.3A = {{opens = 2020-10-10T00:00:00Z, due = 2120-10-20T12:00:00Z}}
part.2C = {{opens = 2120-10-20T00:00:00Z, due = 2120-11-10T12:00:00Z}}
[instructor]
publish = ["docs/handouts/2a-answers.md"]
"""
OWN_PAGE = """\
# Our `<i>` notes

Ask the zebra. <!-- hushword -->

```{include} ../private.md
```

<details><summary>Hint</summary>

## Folded

Think twice.

</details>

## Hints

# Hints

## [Slides](<../week 1.txt>) for `<i>`
"""
OWN_FILES = {
    "course.toml": RULES.encode(),
    "docs/handouts/2b-our notes.md": OWN_PAGE.encode(),
    "docs/handouts/2a-answers.md": (ROOT / "docs/teaching/answers/2a.md").read_bytes(),
    "docs/handouts/2c-notes.md": b"# hushword",
    "docs/private.md": b"hushword",
    "docs/week 1.txt": b"slides",
}


@pytest.fixture(scope="module")
def site(tmp_path_factory) -> Path:
    folder = tmp_path_factory.mktemp("course")
    make_folder(folder, OWN_FILES)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        code, printed = run_tester("handouts", "--no-pdf")
    use_course(None)
    assert code == 0, printed
    return folder / "handouts"


@pytest.fixture(params=[390, 1366], ids=["phone", "laptop"])
def page(request, site, browser) -> Iterator[Any]:
    """A window that shows the front page."""
    viewport = {"width": request.param, "height": 768}
    with browser.new_page(viewport=viewport, base_url=f"{site.as_uri()}/", reduced_motion="reduce") as window:
        window.goto("index.html")
        yield window


def open_menu(page: Any) -> None:
    if (button := page.locator(".nav-overlay-icon")).is_visible():
        button.click()


@pytest.mark.parametrize("handout", ["2b.html", "3a.html"])
def test_reports_and_diagrams_scroll_sideways_instead_of_wrapping(page, handout):
    page.goto(handout)
    report = page.locator("pre", has_text="What happened")
    rows, lines, hidden_width = report.evaluate(
        """block => {
            const range = document.createRange();
            range.selectNodeContents(block);
            block.scrollLeft = 10000;
            const lineHeight = parseFloat(getComputedStyle(block).lineHeight);
            const rows = Math.round(range.getBoundingClientRect().height / lineHeight);
            return [rows, block.textContent.trimEnd().split("\\n").length, block.scrollLeft];
        }"""
    )
    width = page.viewport_size["width"]
    assert rows == lines
    assert (hidden_width > 0) == (width == 390), "a laptop shows all columns"
    assert page.evaluate("document.documentElement.scrollWidth") <= width


def test_a_student_gets_back_to_the_front_page(page):
    page.get_by_role("main").get_by_role("link", name="Part 2B").click()
    page.get_by_role("link", name="on a page of its own").click()
    page.get_by_role("link", name="Front page").click()
    assert page.url.endswith("/handouts/index.html")

    page.goto("glossary.html")
    open_menu(page)
    page.get_by_role("link", name="Front page").click()
    assert page.url.endswith("/handouts/index.html")


@pytest.mark.parametrize("address", ["index.html", "0.html"])
def test_only_a_closed_part_is_said_to_open(page, address):
    page.goto(address)
    parts = page.get_by_role("main").locator("li", has_text="due on")
    assert [("opens on" in text) for text in parts.all_inner_texts()] == [False, False, False, True]
    assert parts.last.get_by_role("link").count() == 0


def test_the_details_of_the_tests_are_about_the_open_parts(page):
    page.goto("test-details.html")
    assert {*re.findall(r"\b\d[A-D]\b", page.get_by_role("main").inner_text())} == {"2A", "2B", "3A"}


def test_a_part_has_the_same_title_everywhere(page):
    titles = set()
    for address in ("index.html", "0.html", "2b.html"):
        page.goto(address)
        titles |= {*page.locator("a, h1").filter(has_text=re.compile(r"^Part 2B\W+\w")).all_text_contents()}
    assert {title.removesuffix("#") for title in titles} == {"Part 2B: Log replication"}


def test_the_search_finds_a_courses_page_and_shows_its_title_as_text(page):
    open_menu(page)
    page.get_by_placeholder("Search").fill("zebra")
    page.keyboard.press("Enter")
    page.locator("#search-results").get_by_role("link", name="Our <i> notes").click()
    assert "Ask the zebra." in page.get_by_role("main").inner_text()
    assert page.locator(".sidebar-brand-text").text_content() == NAME
    assert page.locator("i:not(.icon)").count() == 0


def test_a_courses_page_keeps_its_structure(page):
    page.goto("2b-our%20notes.html")
    assert page.locator("details h2").count() == 1
    assert not page.get_by_text("Think twice.").is_visible()
    assert page.locator("section#hints, section#hints-1").count() == 2
    page.get_by_role("main").get_by_role("link", name="Slides").click()
    assert page.locator("body").inner_text() == "slides"


def test_the_site_is_dark_on_request_and_a_told_run_is_drawn_in_its_handout(page):
    errors: list[str] = []
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.emulate_media(color_scheme="dark")
    page.goto("2a.html")
    page.locator("figure.timeline").scroll_into_view_if_needed()
    run = page.frame_locator("figure.timeline iframe")
    run.locator("html[data-ready=true]").wait_for(state="attached")

    assert "no leader among" in run.locator("#verdict").inner_text()
    background = page.evaluate("getComputedStyle(document.body).backgroundColor")
    assert max(map(int, re.findall(r"\d+", background))) < 50
    assert errors == []


def test_every_link_leads_somewhere_and_every_page_to_the_front_page(site):
    links_by_page = {file: Links(file.read_text(encoding="utf-8")) for file in site.rglob("*.html")}
    for file, links in links_by_page.items():
        reached = set()
        for target in links.targets:
            if not target.startswith(("https://", "data:")):
                address, _, anchor = target.partition("#")
                place = (file.parent / unquote(address.partition("?")[0])).resolve() if address else file
                assert place.is_file(), f"{file.name}: {target}"
                assert not anchor or anchor in links_by_page[place].ids, f"{file.name}: {target}"
                reached.add(place)
        assert site / "index.html" in reached, file.name


def test_no_file_has_anything_private_or_of_a_closed_part(site):
    files = files_in(site)
    assert b"zebra" in files["searchindex.js"]
    assert [path for path, content in files.items() if b"hushword" in content] == []
    assert files_with_answers(files) == ["2a-answers.html"]
    assert b"Answers for part" not in files["searchindex.js"]
    assert "timelines/no-consistency-check.html" in files
    assert "timelines/started-entry-not-saved.html" not in files, "handout 2C tells this run"
    assert [path for path, content in files.items() if str(ROOT).encode() in content] == []
