"""Dialogues report a violation of safety only for what a server does, and never for what it refuses or ignores."""

from __future__ import annotations

import random
import re
from dataclasses import replace

import pytest

from labrpc.base.verdict import RULES
from tester.clusters.run import Options
from tester.commands.dialogues.report import report
from tester.commands.dialogues.script import Script, Step, draw_script
from tester.commands.dialogues.search import Search
from tests.harness.marks import weekly
from tests.harness.solutions import NOT_OF_THE_LAB
from tests.harness.verdicts import golden
from tests.safe_changes.family import Change
from tests.safe_changes.of_raft import RAFT

pytestmark = pytest.mark.slow

PAIRS = ["+".join(pair) for pair in RAFT.pairs(4, seed=1)]
SAMPLE = [
    "answers-with-term-0-after-a-restart",
    "ignores-a-snapshot-while-applying",
    "accepts-every-heartbeat",
    "cuts-and-then-refuses",
    *random.Random(1).sample(list(RAFT.changes), 4),
    *PAIRS,
]

WRITE, HEARTBEAT = Step("write"), Step("append", much=2)
FROM_THE_START, AFTER_THE_LAST = Step("append"), Step("append", much=1)
"""Each sends the rest of the leader's log: from index 1 on, or after the last index that has been acknowledged."""


def search_with(folder, *names, **code) -> Search:
    """Returns a search on the Raft with the changes `names`, and with `code`, which need not be safe."""
    family = replace(RAFT, changes={**RAFT.changes, "own": Change("", code)})
    return Search(Options(solution=family.solution([*names, "own"]).write(folder, without=NOT_OF_THE_LAB)), "2D")


def script(*steps: Step) -> Script:
    """Returns a script in term 300. The runs that learn a Raft's habits never reach that term."""
    return Script(steps, first_term=300)


@pytest.mark.parametrize("changes", [*SAMPLE, *weekly(*(name for name in RAFT.changes if name not in SAMPLE))])
def test_a_raft_that_is_safe_by_construction_breaks_no_safety_rule(changes, tmp_path):
    search = search_with(tmp_path, *changes.split("+"))
    findings = [finding for seed in range(1, 26) if (finding := search.play(seed, draw_script(seed)))]
    assert [(it.seed, it.verdict.text) for it in findings if RULES[it.verdict.rule].kind == "safety"] == []
    assert search.exchanges > 100


def test_a_server_may_refuse_a_fitting_request_for_more_than_a_second(tmp_path):
    refuses = "self.refusals += args.term == 300\nif 0 < self.refusals < 15:\n    return again"
    search = search_with(tmp_path, init="self.refusals = 0", fits=refuses)
    assert search.play(1, script(WRITE, FROM_THE_START)) is None
    assert search.exchanges == 15


@pytest.mark.parametrize("change", ["refuses-known-entries", "refuses-below-its-commit"])
def test_a_server_may_always_refuse_entries_that_it_has(change, tmp_path):
    search = search_with(tmp_path, change)
    assert search.play(1, script(WRITE, Step("replicate"), FROM_THE_START, FROM_THE_START)) is None
    assert search.exchanges == 3  # the refusal is followed by a request that the server accepts


def test_a_server_that_keeps_refusing_breaks_a_rule_of_progress(tmp_path):
    search = search_with(tmp_path, fits="if prev and args.term == 300:\n    return again")
    finding = search.play(1, script(WRITE, FROM_THE_START, WRITE, AFTER_THE_LAST))
    assert finding.verdict.rule == "follows"
    golden(re.search(r"(?s)seconds\)\n\n(.*?)\n\n +line", report(search, finding, shrinks=False))[1])


def test_a_refusal_leads_to_a_vote_that_shows_the_loss_of_an_entry(tmp_path):
    search = search_with(tmp_path, fits="if args.term == 300:\n    del self.log[prev + 1 :]")
    late_heartbeat = Step("repeat", who=1, how=1)
    finding = search.play(1, script(HEARTBEAT, WRITE, FROM_THE_START, late_heartbeat, WRITE, AFTER_THE_LAST))
    assert finding.verdict.rule == "up-to-date"
    assert finding.transcript.judged.content.fields["vote_granted"]


def test_accepting_entries_that_do_not_fit_is_a_violation_of_safety(tmp_path):
    accepts = "if args.term == 300:\n    return AppendEntriesReply(300, True)"
    entries_after_index_1 = Step("append", much=7)
    finding = search_with(tmp_path, heard=accepts).play(1, script(WRITE, WRITE, entries_after_index_1))
    assert finding.verdict.rule == "consistency-check"


def test_a_snapshot_may_be_ignored_at_first_but_not_for_ever(tmp_path):
    steps = script(WRITE, Step("replicate"), Step("install"))
    assert search_with(tmp_path / "once", "ignores-a-snapshot-while-applying").play(1, steps) is None
    always = search_with(tmp_path / "always", install="if args.term == 300:\n    return InstallSnapshotReply(300)")
    assert always.play(1, steps).verdict.rule == "applied-in-time"
