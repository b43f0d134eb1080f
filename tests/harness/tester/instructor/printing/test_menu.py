"""The students' menu has eight entries, and a place for every page that a lab can have."""

from __future__ import annotations

import pytest

from tester.instructor.printing.menu import GUIDE, students_menu
from tester.instructor.release.release_rules import load_manifest
from tester.parts import is_among
from tests.harness.conftest import ROOT


@pytest.fixture(scope="module")
def pages() -> list[str]:
    files = [file for file in load_manifest(ROOT).released() if file.startswith("docs/") and file.endswith(".md")]
    return [file.removeprefix("docs/").removesuffix(".md") for file in files]


def below_by_entry(pages: list[str]) -> dict[str, str]:
    return {entry.page or entry.title: " ".join(entry.below) for entry in students_menu(pages)}


def test_the_menu_has_eight_entries(pages):
    assert [*below_by_entry(pages).items()] == [
        ("handouts/0", ""),
        ("handouts/threads", "handouts/asyncio handouts/simulator"),
        ("Raft", "handouts/2a handouts/2b handouts/2c handouts/2d"),
        ("The key/value store", "handouts/3a handouts/3b handouts/4a handouts/4b"),
        (
            "MapReduce, shards and transactions",
            "handouts/1a handouts/5a handouts/5b handouts/5c handouts/6a handouts/6b",
        ),
        ("guides/debugging", "guides/hunting handouts/storms guides/play guides/scenarios"),
        ("grading", "rules test-details"),
        ("Reference", "interfaces command-line glossary crosswalk guides/porcupine journal sandbox"),
    ]


@pytest.mark.parametrize(
    ("page", "entry", "pages_in_order"),
    [
        ("handouts/0-policy", "handouts/0", "handouts/0-policy"),
        ("handouts/2b-ours", "Raft", "handouts/2b handouts/2b-ours handouts/2c"),
        ("handouts/2e", "Raft", "handouts/2d handouts/2e"),
        ("handouts/7a", "Further parts", "handouts/7a"),
        ("handouts/0a", "Further parts", "handouts/0a"),
        ("handouts/2nd-week", "Reference", "handouts/2nd-week"),
        ("slides/week [1]", "Reference", "slides/week [1]"),
    ],
)
def test_a_page_of_a_course_has_one_place(pages, page, entry, pages_in_order):
    pages = [page, *pages]
    listed = [name for each in students_menu(pages) for name in (each.page, *each.below) if name]

    assert sorted([GUIDE, *listed]) == sorted(pages)
    assert pages_in_order in below_by_entry(pages)[entry]


@pytest.mark.parametrize(
    ("parts", "groups"),
    [(["2A", "2B"], ["Raft", "Reference"]), (["1A"], ["MapReduce, shards and transactions", "Reference"])],
    ids=["2A 2B", "1A"],
)
def test_a_lab_with_only_some_parts_has_no_empty_group(pages, parts, groups):
    menu = students_menu([page for page in pages if is_among(f"docs/{page}.md", parts)])
    assert [entry.title for entry in menu if entry.title] == groups
