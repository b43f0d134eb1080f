"""The figures that are drawn from runs show only what has happened in those runs."""

from __future__ import annotations

import re
from types import ModuleType

import pytest

from tester.clusters.shard_cluster import ShardCluster
from tester.engine.plays.story import Story
from tests.harness.docs.test_site import FIGURES, script


@pytest.fixture
def played_run(monkeypatch) -> ModuleType:
    return script(FIGURES, "played_run", monkeypatch)


def elect_server_0(story: Story) -> None:
    story.wait(0.01)
    story.elect(0)
    story.wait(0.05)  # the second vote arrives too


@pytest.mark.slow
def test_a_figure_cannot_show_events_in_another_order_than_its_run(played_run):
    run = played_run.play(elect_server_0)
    run.event("0", "candidate, term 1")
    run.event("0", "leader, term *")
    with pytest.raises(ValueError, match="no event"):
        run.event("0 → 1", "vote? term 1")


@pytest.mark.slow
def test_a_figure_cannot_mark_an_event_that_the_judge_accepts(played_run):
    assert played_run.play(elect_server_0, mutant="vote-not-saved").violation("1 → 0", "yes, term 1").is_failure
    with pytest.raises(ValueError, match="no verdict blames"):
        played_run.play(elect_server_0).violation("1 → 0", "yes, term 1")


@pytest.mark.slow
def test_a_figure_with_its_own_labels_needs_matching_messages_in_their_order(monkeypatch):
    journal_run = script(FIGURES, "journal_run", monkeypatch)
    run = journal_run.play_on(ShardCluster, lambda cluster: cluster.clerk().get("k"))
    run.request("c0 → 1", "KV.get", "read k", key="k")
    with pytest.raises(ValueError, match="no event"):
        run.reply("1 → c0", "found", err="OK")
    run.reply("1 → c0", "missing", err="NO_KEY")
    with pytest.raises(ValueError, match="no event"):
        run.request("c0 → 1", "KV.get", "read k", key="k")


@pytest.mark.slow
def test_a_step_that_is_left_out_is_an_error(played_run):
    with pytest.raises(ValueError, match="already running"):
        played_run.play(lambda story: story.restart(0))


@pytest.mark.parametrize(("name", "violations"), [("split_vote", 0), ("forgotten_vote", 2), ("two_histories", 1)])
def test_a_violation_has_a_mark_besides_its_colour(name, violations):
    text = (FIGURES / f"{name}.svg").read_text(encoding="utf-8")
    assert len(re.findall(r">✗ \w", text)) == violations
