"""Each step in a handout's order of work has a command that selects graded tests of that handout's part."""

from __future__ import annotations

import re
import shlex

import pytest

from tester.engine.graded import graded_tests
from tester.parts import LAB_PARTS
from tests.harness.docs.documents import DOCS, ROOT

_STEP = re.compile(r"^\d+\. .*(?:\n+ +\S.*)*", re.MULTILINE)


def steps_of(part: str) -> list[str]:
    text = (DOCS / "handouts" / f"{part.lower()}.md").read_text(encoding="utf-8")
    section = text.partition("\n## Order of work\n")[2].partition("\n## ")[0]
    return [" ".join(step.split()) for step in _STEP.findall(section)]


STEPS = [
    pytest.param(part.name, step, id=f"{part.name}-{number}")
    for part in LAB_PARTS
    for number, step in enumerate(steps_of(part.name), start=1)
]


@pytest.mark.parametrize("part", [part.name for part in LAB_PARTS])
def test_a_handout_begins_with_a_picture_and_has_an_order_of_work(part):
    text = (DOCS / "handouts" / f"{part.lower()}.md").read_text(encoding="utf-8")
    assert "](../figures/" in text.partition("\n## ")[0]
    assert len(steps_of(part)) >= 2


@pytest.mark.slow
@pytest.mark.parametrize(("part", "step"), STEPS)
def test_a_step_ends_with_tests_of_its_part(part, step, run_pytest):
    *_, arguments = re.findall(r"`pytest ([^`]+)`", step)

    result = run_pytest(*shlex.split(arguments), "--collect-only", "-q", tests=str(ROOT / "tests" / "labs"))

    selected = set(re.findall(r"::(test_\w+)", result.stdout.str()))
    assert selected
    assert selected <= {test.name for test in graded_tests(part)}
