"""`tester.testing` is what graded tests import, so all of it is documented and public."""

from __future__ import annotations

import inspect
import re

import pytest

from tester import testing
from tests.harness.conftest import ROOT
from tests.harness.released.public_list import read_list

_PREFIX = "name tester.testing:"


@pytest.fixture(scope="module")
def public():
    return {line.removeprefix(_PREFIX).partition("(")[0] for line in read_list() if line.startswith(_PREFIX)}


def test_every_name_is_on_the_reference_page():
    page = (ROOT / "docs/reference/testing.md").read_text(encoding="utf-8")
    assert set(testing.__all__) - set(re.findall(r"`(\w+)`", page)) == set()


def test_every_name_is_public(public):
    assert set(testing.__all__) - public == set(), (
        "run python -m tests.harness.released.public_list tester.testing:NAME"
    )


def test_every_scripted_situation_of_a_graded_test_is_public(public):
    modules = [name for name in testing.__all__ if inspect.ismodule(getattr(testing, name))]
    tests = "".join(file.read_text(encoding="utf-8") for file in (ROOT / "tests/labs").glob("*.py"))
    dotted = re.findall(rf"\b({'|'.join(modules)})\.(\w+)", tests)
    used = {f"{module}.{name}" for module, name in dotted if hasattr(getattr(testing, module), name)}

    assert "commits.figure_8" in used
    assert used - public == set()
