"""The page of rules is what the declarations say."""

from __future__ import annotations

import re
import runpy

import pytest

from labrpc.base.verdict import RULES
from tests.harness.conftest import ROOT


@pytest.mark.slow
def test_the_page_is_up_to_date_and_lists_every_rule_once():
    page = (ROOT / "docs" / "rules.md").read_text(encoding="utf-8")
    generator = runpy.run_path(str(ROOT / "docs" / "rules.py"))
    assert page == generator["page"](), "run: python docs/rules.py"
    files = [*(ROOT / "labrpc").rglob("*.py"), *(ROOT / "tester").rglob("*.py"), *(ROOT / "tests/labs").glob("*.py")]
    declared = [
        name for file in files for name in re.findall(r'^\w+ = Rule\(\s*"([\w-]+)"', file.read_text("utf-8"), re.M)
    ]
    lists = page.partition("## Risks")[0]
    listed = re.findall(r"^\| `([\w-]+)`", lists, re.M)
    assert sorted([*listed, *generator["NOT_ABOUT_THE_CODE"]]) == sorted(declared)
    unexplained = [name for name in declared if RULES[name].kind == "safety" and not RULES[name].observes]
    assert unexplained == [], "a safety rule says what it observes"
