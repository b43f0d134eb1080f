"""The warning about a lock that is held during a call is never left out, and no clue then blames the timeouts."""

from __future__ import annotations

import pytest

from tests.harness.audit.failures import failure_of
from tests.harness.solutions import changed_reference

pytestmark = pytest.mark.slow

ASKING = '        reply = self.peers[peer].call("Raft.request_vote", args, timeout=RPC_TIMEOUT)\n'
ASKING_WITH_THE_LOCK = f"        with threading.Lock():\n    {ASKING}"
"""Nobody else wants this lock, so the rest of the run stays as it is."""


def remarks_of(folder, change, test, *, holds_the_lock):
    solution = changed_reference(folder / str(holds_the_lock), *change)
    file = solution / "raft/raft.py"
    if holds_the_lock:
        file.write_text(file.read_text().replace(ASKING, ASKING_WITH_THE_LOCK))
    with failure_of(solution, test, 1) as found:
        return found.report.remarks


def test_a_held_lock_that_can_explain_the_verdict_comes_first_and_no_clue_blames_the_timeouts(tmp_path):
    change = "random.uniform(*ELECTION_TIMEOUT)", "0.3"

    without_the_lock = remarks_of(tmp_path, change, "test_many_elections", holds_the_lock=False)
    warning, *others = remarks_of(tmp_path, change, "test_many_elections", holds_the_lock=True)

    assert without_the_lock[0].title == "clue"
    assert (warning.title, "while holding" in warning.text) == ("warning", True)
    assert "clue" not in [remark.title for remark in others]


def test_a_held_lock_is_named_even_if_nothing_links_it_to_the_verdict(tmp_path):
    change = "first + offset", "first + offset + 1"

    remarks = remarks_of(tmp_path, change, "test_basic_agree", holds_the_lock=True)

    assert (remarks[-1].title, "while holding" in remarks[-1].text) == ("warning", True)
