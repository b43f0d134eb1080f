"""The API reference describes everything that the graded tests import, and names each member that it shows."""

import re

from tester import testing
from tests.harness.conftest import ROOT

PAGES = ROOT / "docs" / "reference"


def test_every_name_of_the_testing_module_is_on_its_page():
    page = (PAGES / "testing.md").read_text(encoding="utf-8")
    assert set(testing.__all__) - set(re.findall(r"`(\w+)`", page)) == set()


def test_no_page_shows_members_that_it_does_not_name():
    """A bare `:members:` would turn every new method with a docstring into a promise."""
    pages = "".join(page.read_text(encoding="utf-8") for page in PAGES.glob("*.md"))
    lists = re.findall(r":members:(.*)", pages)
    assert lists
    assert all(names.strip() for names in lists)
