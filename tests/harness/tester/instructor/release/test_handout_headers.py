"""The handouts show a course's own words, deadlines, points and runs."""

from __future__ import annotations

import html
import re
from pathlib import Path

import pytest
from markdown_it import MarkdownIt

from labrpc.errors import UsageError
from tester.course.settings.course_file import load_course
from tester.instructor.release.handout_headers import as_markdown, heading_of, title_of, with_headers
from tester.parts import LAB_PARTS
from tests.harness.conftest import ROOT
from tests.harness.courses import rules_in
from tests.harness.verdicts import golden

OURS = {f"docs/handouts/{page.name}": page.read_bytes() for page in (ROOT / "docs/handouts").glob("*.md")}
RULES = """
name = "Systems <II>"
notice = "Work alone."
parts = ["2A", "2B"]
timezone = "America/New_York"
due = 2030-10-02T03:59:00Z
late = {percent_per_day = 10, most_percent = 50, grace_hours = 1, slip_days = 3}
part.2B = {due = 2030-11-15T12:00:00, runs = 1, notice = "Start early."}
test.test_idle = {policy = "fraction", points = 1}
"""
ALL_PARTS = f"parts = {[part.name for part in LAB_PARTS]}\n"


@pytest.fixture
def pages(tmp_path):
    def of(rules: str, files: dict[str, bytes] = OURS) -> dict[str, str]:
        (tmp_path / "course.toml").write_text(rules)
        written = with_headers(files, load_course(tmp_path / "course.toml"))
        return {Path(file).stem: content.decode() for file, content in written.items()}

    return of


@pytest.mark.slow
def test_the_headers(pages):
    written = pages(f"runs = 5\n{RULES}", OURS | {"docs/handouts/2b-our test.md": b"# Our test\n"})
    golden("".join(written[name].partition("<!-- end -->")[0] for name in ("0", "2a", "2b", "2c", "threads")))


@pytest.mark.slow
def test_only_the_header_is_added_to_a_page_with_the_default_points(pages):
    for name, text in pages(f'{ALL_PARTS}name = "Systems"').items():
        without = re.sub(r"<!-- course -->.*?<!-- end -->\n\n", "", text, count=1, flags=re.DOTALL)
        assert without.encode() == OURS[f"docs/handouts/{name}.md"] != text.encode()


@pytest.mark.slow
def test_every_list_and_table_has_the_courses_points(pages):
    tests = rules_in(None, parts=[part.name for part in LAB_PARTS]).tests
    written = pages(ALL_PARTS + "".join(f"test.{rule.test}.points = 2.5\n" for rule in tests))
    for rule in tests:
        assert re.search(rf"`{rule.test}` (\(2.5 points\)|\| 2.5 \|)", written[rule.part.lower()]), rule.test
    for part in LAB_PARTS:
        total = 2.5 * sum(rule.part == part.name for rule in tests)
        assert re.search(rf"^\| \[{part.name}\].*\| {total:g} \|$", written["0"], re.MULTILINE)


@pytest.mark.slow
def test_a_page_that_was_copied_from_a_lab_gets_todays_header_and_points(pages):
    copies = {f"docs/handouts/{name}.md": text.encode() for name, text in pages(RULES).items()}
    next_year = 'name = "Next year"\nparts = ["2A", "2B"]'
    assert pages(next_year, copies) == pages(next_year)


@pytest.mark.parametrize(
    "text",
    [
        "<script>alert(1)</script> &amp; <!-- end -->",
        "*a* _b_ `c` [d](e.md) ![f](g.png) ~~h~~ \\",
        "# a\n1. b\n- c\n+ d\n> e\n===\n---\n2) f",
        "| a | b |\n|---|---|\n\n```\ncode\n\n[a]: b",
    ],
)
def test_a_courses_text_stays_text(text):
    rendered = MarkdownIt().enable(["table", "strikethrough"]).render(as_markdown(text))
    assert set(re.findall(r"<(\w+)", rendered)) <= {"p", "br"}
    assert html.unescape(re.sub(r"<[^>]*>", "", rendered.replace("</p>", "\n"))).strip() == text


def test_a_notice_must_be_text(pages):
    with pytest.raises(UsageError, match=r"part\.2A\.notice is 3, not a text"):
        pages("part.2A.notice = 3")


@pytest.mark.parametrize("part", [part.name for part in LAB_PARTS])
def test_a_part_has_one_title(part):
    file = f"docs/handouts/{part.lower()}.md"
    assert title_of(file, OURS[file].decode()) == heading_of(part)
    assert f"({part.lower()}.md) | {heading_of(part).partition(': ')[2]} |" in OURS["docs/handouts/0.md"].decode()
