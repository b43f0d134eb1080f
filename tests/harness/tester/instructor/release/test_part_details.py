"""A lab's page "Details of the tests" is about that lab's parts."""

from __future__ import annotations

import re

import pytest

from tester.engine.graded import all_tests
from tester.instructor.release.part_details import DETAILS, pages_with_details_of
from tester.parts import LAB_PARTS, NAME, with_foundations
from tests.harness.conftest import ROOT

FILES = {DETAILS: (ROOT / DETAILS).read_bytes()}


@pytest.mark.slow
def test_the_details_name_no_part_and_no_test_that_the_lab_lacks():
    part_by_test = {test.name: test.part for test in all_tests()}
    for part in LAB_PARTS:
        parts = with_foundations([part.name])
        text = pages_with_details_of(parts, FILES)[DETAILS].decode()
        named_parts = {*NAME.findall(text), *(part_by_test[test] for test in re.findall(r"`(test_\w+)`", text))}
        assert part.name in named_parts or part.name == "6B"
        assert named_parts <= {*parts}, part.name


def test_a_lab_with_all_parts_has_the_whole_page():
    assert pages_with_details_of([part.name for part in LAB_PARTS], FILES) == {}


def test_a_link_to_a_removed_section_becomes_plain_words():
    page = b"[a](../test-details.md#part-2a), [b](../test-details.md#part-2c), [c](#part-2c)"
    changed = pages_with_details_of(["2A"], FILES | {"docs/handouts/0.md": page})
    assert changed["docs/handouts/0.md"] == b"[a](../test-details.md#part-2a), b, [c](#part-2c)"
