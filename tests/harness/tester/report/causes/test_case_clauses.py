"""A report shows a `match` with its subject, the case that was taken, and the cases that failed on a value."""

from __future__ import annotations

import pytest

from tests.harness.audit.failures import failure_of
from tests.harness.solutions import changed_reference
from tests.harness.tester.report.causes.one_request import report_after

pytestmark = pytest.mark.slow


def handler_rows(body, folder):
    [handler] = [link for link in report_after(body, folder).causes.brief_chain if link.name == "handle"]
    return [(line.text, line.outcome) for line in handler.lines[:-1]]


def test_a_match_shows_its_subject_its_failed_cases_and_the_one_that_was_taken(tmp_path):
    body = """\
        match args:
            case Other(term=term) if term > 0:
                self.term = 0
            case Ask(is_late=True) if self.term > 0:
                self.term = 1
            case Ask(term=term) if term < self.term:
                self.term = 2
            case Ask(term=term) if term > len(self.log):
                self.term = term
            case _:
                self.term = 4
    """

    assert handler_rows(body, tmp_path) == [
        ("match args:", "Ask(term=3)"),
        ("  case Ask(is_late=True) if self.term > 0:", "no match"),
        ("  case Ask(term=term) if term < self.term:", "false: 3 < 2"),
        ("  case Ask(term=term) if term > len(self.log):", "true: 3 > 2"),
        ("    self.term = term", "3"),
    ]


def test_the_parts_of_a_subject_are_named_and_a_wildcard_is_shown(tmp_path):
    body = """\
        match self.term, args.is_late:
            case (
                (1, _)
                | (_, True)
            ):
                self.term = 0
            case _: self.term = 5
    """

    assert handler_rows(body, tmp_path) == [
        ("match self.term, args.is_late:", "term=2, args.is_late=False"),
        ("  case (1, _) | (_, True):", "no match"),
        ("  case _:", "true"),
        ("    self.term = 5", ""),
    ]


def test_a_statement_whose_exception_chose_the_branch_says_so(tmp_path):
    body = """\
        try:
            self.term = self.log[args.term]
        except* IndexError:
            self.term = 0
    """

    assert handler_rows(body, tmp_path)[0] == ("self.term = self.log[args.term]", "raises an exception that is caught")


def test_a_captured_field_leads_to_the_line_that_sent_it(tmp_path):
    body = """\
        match args:
            case Ask(term=term):
                self.term = term
    """

    influences = report_after(body, tmp_path).causes.influences
    assert {"0", "c0"} <= {influence.host for influence in influences}


def test_the_guard_that_let_a_vote_through_is_shown(tmp_path):
    before = """\
        if not self._may_be_led_by_locked(args.last_log_index, args.last_log_term):
            return False
"""
    guard = "case RequestVoteArgs(last_log_index=length) if length < self.log.last_index:"
    after = f"        match args:\n            {guard}\n                return False\n"

    with failure_of(changed_reference(tmp_path, before, after), "test_rejoin", 1) as found:
        lines = found.report.causes.brief_chain[0].lines

    [subject, case] = [line for line in lines if line.text.strip() in ("match args:", guard)]
    assert subject.outcome.startswith("RequestVoteArgs(term=")
    assert (case.decision, case.outcome.partition(":")[0]) == (False, "false")
