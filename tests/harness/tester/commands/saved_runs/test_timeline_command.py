"""`tester timeline` shows the story that was saved with a failure, and lists the events if it is given options."""

from __future__ import annotations

import pytest

from tester.report.compose.report_sections import story_lines
from tester.report.saved import folder
from tests.harness.audit.failures import failure_of
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import plant_mutant

pytestmark = pytest.mark.slow

COLUMNS = 100


@pytest.fixture(scope="module")
def saved(tmp_path_factory):
    """The folder in which a failure is saved, and the story of its report."""
    root = tmp_path_factory.mktemp("lab")
    with failure_of(plant_mutant("double-vote", root / "mine"), "test_many_elections", 2) as failure:
        folder.keep(root, failure.evidence, "", report=failure.report)
        return root, failure.report.story


@pytest.fixture
def timeline(saved, monkeypatch):
    monkeypatch.setenv("COLUMNS", str(COLUMNS))

    def run(*options: str) -> str:
        code, text = run_tester("timeline", "--root", str(saved[0]), *options)
        assert code == 0, text
        return text

    return run


def test_the_saved_story_is_shown_with_the_numbers_of_its_calls(saved, timeline):
    _, story = saved
    assert any(event.call for event in story.events), "only the recording can tell this, and not the journal"
    assert "\n".join(line.plain for line in story_lines(story, COLUMNS)) in timeline()


@pytest.mark.parametrize("options", ["--full", "--from 0.8", "--server 2"])
def test_an_option_gives_a_listing_in_which_the_failure_is_marked(timeline, options):
    text = timeline(*options.split())
    assert "What happened" not in text
    assert "✗ 2 → 6: yes, term 2 (has voted for 1)" in text


def test_a_period_without_events_says_how_to_see_more(timeline):
    assert "`tester timeline --full`" in timeline("--to", "0.01")
