"""If the mistake is that nothing happened, a report shows the code that should have acted."""

from __future__ import annotations

import pytest

from tests.harness.tester.report.causes.test_leads import report, rows

__all__ = ["report"]

pytestmark = pytest.mark.slow


def marked_row(found, number):
    link = found.causes.brief_chain[number - 1]
    return link.lines[link.place_of(found.story.marked_sites[number])].text.strip()


def test_a_leader_that_does_not_commit_is_shown_with_the_decision_that_stopped_it(report):
    before = "if index > self.commit_index and self.log.term_at(index) == self.current_term:"
    after = before.replace("==", "<")

    found = report(change=(before, after), run=("test_basic_agree", 1))

    assert found.causes.brief_chain[0].host == found.causes.clues[0].hosts[0]
    assert marked_row(found, 1) == after


def test_a_leader_that_ignores_the_term_of_a_reply_is_shown_with_that_reply(report):
    found = report("term-of-a-refused-heartbeat-ignored")

    first = found.causes.brief_chain[0]
    assert (first.host, first.name) == (found.verdict.hosts[0], "_send_append_entries")
    assert marked_row(found, 1) == "if reply.term <= self.current_term:"


def test_a_blocked_applier_is_shown_with_the_thread_that_should_make_room(report):
    save = "            self._save_locked(snapshot)\n\n    def persist_bytes"
    put = "self.apply_ch.put(ApplyMsg(snapshot_valid=True, snapshot=snapshot, snapshot_index=index))"
    after = save.replace("\n\n", f"\n        {put}\n        {put}\n\n")

    found = report(change=(save, after), run=("test_snapshot_basic", 1))

    row_lists = {link.name: rows(link) for link in found.causes.brief_chain}
    assert put in row_lists["snapshot"]
    assert any("self.apply_ch.put(message)" in each for each in row_lists.values())


def test_an_entry_out_of_order_is_shown_with_the_check_before_its_put(report):
    put = "                self.apply_ch.put(message)\n"
    check = "if message is batch[-1]:"

    found = report(change=(put, f"                {check}\n    {put}"), run=("test_concurrent_starts", 1))

    assert rows(found.causes.brief_chain[0])[-2:] == [check, put.strip()]
