"""The students' menu has six entries, and a place for every page that a lab can have."""

from __future__ import annotations

import pytest

from tester.instructor.release.handouts.menu import GUIDE, students_menu
from tester.instructor.release.release_rules import load_manifest
from tester.parts import LAB_PARTS, is_among
from tests.harness.conftest import ROOT


@pytest.fixture(scope="module")
def pages() -> list[str]:
    files = [file for file in load_manifest(ROOT).released() if file.startswith("docs/") and file.endswith(".md")]
    return [file.removeprefix("docs/").removesuffix(".md") for file in files]


def below_by_entry(pages: list[str]) -> dict[str, str]:
    return {entry.page or entry.title: " ".join(entry.below) for entry in students_menu(pages)}


def test_the_menu_has_six_entries(pages):
    assert [*below_by_entry(pages).items()] == [
        ("handouts/0", ""),
        ("handouts/threads", "handouts/asyncio handouts/simulator"),
        ("The parts", " ".join(f"handouts/{part.name.lower()}" for part in LAB_PARTS)),
        ("guides/debugging", "guides/hunting handouts/storms guides/play guides/scenarios"),
        ("grading", "rules test-details"),
        ("Reference", "interfaces command-line glossary"),
    ]


@pytest.mark.parametrize(
    ("page", "entry", "pages_in_order"),
    [
        ("handouts/0-policy", "handouts/0", "handouts/0-policy"),
        ("handouts/2b-ours", "The parts", "handouts/2b handouts/2b-ours handouts/2c"),
        ("handouts/2e", "The parts", "handouts/2d handouts/2e"),
        ("handouts/7a", "The parts", "handouts/7a"),
        ("handouts/0a", "The parts", "handouts/0a"),
        ("handouts/2nd-week", "Reference", "handouts/2nd-week"),
        ("slides/week [1]", "Reference", "slides/week [1]"),
    ],
)
def test_a_page_of_a_course_has_one_place(pages, page, entry, pages_in_order):
    pages = [page, *pages]
    listed = [name for each in students_menu(pages) for name in (each.page, *each.below) if name]

    assert sorted([GUIDE, *listed]) == sorted(pages)
    assert pages_in_order in below_by_entry(pages)[entry]


def test_the_parts_follow_the_courses_order(pages):
    order = ["3A", "2A"]
    menu = students_menu([page for page in pages if is_among(f"docs/{page}.md", order)], order)
    assert [entry.below for entry in menu if entry.title == "The parts"] == [["handouts/3a", "handouts/2a"]]
