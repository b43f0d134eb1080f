"""Dialogues report a broken advisory rule, and continue, so that the advice hides no other mistake."""

from __future__ import annotations

import re
import shlex

import pytest

from tester.clusters.run import Options
from tester.commands.dialogues.script import Script, Step
from tester.commands.dialogues.search import Search
from tests.harness.own_pytest import run_tester
from tests.harness.solutions import plant_mutant
from tests.safe_changes.of_raft import RAFT

pytestmark = pytest.mark.slow

ECHOES = "stale-refusal-echoes-the-term"
"""A safe change that breaks the advice `tells-its-term`, already in the dialogue of seed 1."""

BREAKS = {
    "timer-reset": ("heartbeats-do-not-count", "2A", 56),
    "vote-stays": ("vote-not-repeated-to-the-same-candidate", "2A", 14),
    "learns-term": ("newer-term-ignored-with-a-refused-vote", "2B", 2),
    "checks-heartbeats": ("says-yes-to-every-heartbeat", "2B", 1),
    "offers-its-log": ("candidate-offers-what-is-committed", "2B", 1),
}
"""For each advisory rule, a mutant that breaks it, and the part and the seed of a dialogue that shows this."""


def changed(solution, before: str, after: str):
    file = solution / "raft" / "raft.py"
    assert before in file.read_text()
    file.write_text(file.read_text().replace(before, after))
    return solution


@pytest.mark.parametrize("rule", BREAKS)
def test_a_mutant_breaks_its_rule_of_advice_and_the_line_is_named(rule, tmp_path):
    mutant, part, seed = BREAKS[rule]
    search = Search(Options(solution=plant_mutant(mutant, tmp_path)), part)
    search.find(seed, 1)
    finding = search.explain(search.advice[rule])
    assert (finding.verdict.rule, bool(finding.code)) == (rule, True)


def test_a_dialogue_continues_after_advice(tmp_path):
    """The candidate offers less than its log. As a leader, it then commits an entry that no peer has."""
    solution = changed(RAFT.write([], tmp_path), "self.me, self.last_index(), self.log[-1].term)", "self.me, 0, 0)")
    changed(
        solution,
        "            self.broadcast()\n            return Start",
        "            self.commit_index = len(self.log) - 1\n            return Start",
    )
    search = Search(Options(solution=solution), "2B")
    script = Script(tuple(map(Step, ("write", "append", "win", "win", "start", "wait"))))
    assert search.play(1, script, stops_at="offers-its-log").verdict.rule == "offers-its-log"
    assert search.play(1, script).verdict.rule == "on-a-majority"


@pytest.mark.parametrize(("mutant", "seed"), [("cut-by-every-append", 23), ("started-entry-not-saved", 28)])
def test_a_short_log_in_a_vote_request_leads_to_evidence_of_lost_entries(mutant, seed, tmp_path):
    search = Search(Options(solution=plant_mutant(mutant, tmp_path)), "2C")
    assert search.find(seed, 1).verdict.rule == "up-to-date"
    assert list(search.advice) == ["offers-its-log"]


@pytest.mark.weekly
def test_a_harmful_mistake_is_reported_before_the_advice_and_replays(tmp_path):
    solution = changed(RAFT.write([ECHOES], tmp_path), ") and up_to_date:", "):")
    code, printed = run_tester("dialogues", "2B", "--seed=1", "--no-shrink", f"--solution={solution}")
    assert (code, re.findall(r"rule  ([\w-]+):", printed)) == (1, ["up-to-date"])
    assert printed.splitlines()[-1].split()[0] == "tells-its-term:"
    assert "rule  up-to-date:" in run_tester(*shlex.split(re.search(r"replay  tester (.*)", printed)[1]))[1]


@pytest.mark.weekly
def test_each_broken_rule_of_advice_is_explained_if_nothing_worse_is_found(tmp_path):
    solution = RAFT.write([ECHOES, "no-repeated-vote"], tmp_path)
    code, printed = run_tester("dialogues", "2A", "--seed=1", "--runs=20", "--no-shrink", f"--solution={solution}")
    assert (code, re.findall(r"rule  ([\w-]+):", printed)) == (1, ["tells-its-term", "vote-stays"])
    assert " 20 dialogues " in printed


def test_a_hunt_continues_after_advice(tmp_path):
    solution = RAFT.write([ECHOES], tmp_path)
    code, printed = run_tester("hunt", "2A", "--seed=1", "--seconds=0.01", "--no-shrink", f"--solution={solution}")
    assert (code, re.findall(r"rule  ([\w-]+):", printed)) == (1, ["tells-its-term"])
    assert re.search(r"found in \d+ runs? ", printed.partition("rule  tells-its-term")[2])
