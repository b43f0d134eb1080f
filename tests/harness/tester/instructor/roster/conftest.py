from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.harness.tester.instructor.roster.quick_commands import QuickCourse, stand_ins


@pytest.fixture
def course(tmp_path: Path) -> Iterator[QuickCourse]:
    """A course in which a late day costs 10 %."""
    with stand_ins():
        found = QuickCourse(tmp_path)
        found.write("course.toml", "runs = 1\ninstructor.submitted = false\n[late]\npercent_per_day = 10")
        yield found
