from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.harness.tester.instructor.semesters.command_line import stand_ins


@pytest.fixture(autouse=True)
def quick_commands() -> Iterator[None]:
    with stand_ins():
        yield
