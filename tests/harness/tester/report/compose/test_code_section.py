"""The values form a column beside the code, a mark ties a statement to its row, and a repeated beginning is folded."""

from __future__ import annotations

import pytest
from rich.cells import cell_len

from tester.report.causes.chain import ChainLine, Link
from tester.report.compose.code_section import code_lines
from tester.report.drawings.page_calls import calls_html
from tester.report.drawings.page_cause import PageCause
from tests.harness.audit.failures import failure_of
from tests.harness.solutions import plant_mutant
from tests.harness.verdicts import golden

OLD_TERM = ChainLine("raft.py:2", "if args.term < self.term:", "false: 1 < 1", decision=False)
PREVIOUS = ChainLine("raft.py:3", "previous = args.prev_log_index", "0")
CUT = ChainLine("raft.py:9", "self.log = self.log[:previous]", "3 items → 1")
REFUSAL = ChainLine("raft.py:5", "  return Reply(self.term, False, retry_from=len(self.log))", "term=1, retry_from=1")


def call(*lines):
    return Link("1", 0, "Raft.append_entries", 0, "answers server 0", lines, "raft.py:1")


def drawn(chain, width=100, marked_sites=None):
    return [line.plain for line in code_lines(chain, width, marked_sites or {})]


def line_numbers_of_the_second_call(*chain, marked_sites=None):
    lines = drawn(chain, marked_sites=marked_sites)
    return [int(line[:8].strip(" ►")) for line in lines[lines.index("") + 2 :]]


@pytest.mark.parametrize("width", [60, 100])
def test_the_values_stand_beside_their_statements_if_they_fit(width):
    chain = [call(OLD_TERM, PREVIOUS, CUT), call(OLD_TERM, PREVIOUS._replace(outcome="4"), REFUSAL)]

    lines = drawn(chain, width, {1: CUT.site, 2: REFUSAL.site})

    assert max(map(cell_len, lines)) <= width
    golden("\n".join(lines))


@pytest.mark.parametrize(
    ("beginning", "line_numbers"),
    [
        ([OLD_TERM, PREVIOUS], [5]),
        ([OLD_TERM._replace(outcome="false: 2 < 2"), PREVIOUS], [2, 3, 5]),
        ([OLD_TERM._replace(outcome="true: 1 < 2", decision=True), PREVIOUS], [2, 3, 5]),
        ([PREVIOUS], [5]),
        ([PREVIOUS, OLD_TERM], [2, 5]),
    ],
    ids=["equal", "other values", "other branch", "fewer lines", "other order"],
)
def test_a_call_starts_where_it_differs_from_an_earlier_one(beginning, line_numbers):
    assert line_numbers_of_the_second_call(call(OLD_TERM, PREVIOUS, CUT), call(*beginning, REFUSAL)) == line_numbers


def test_neither_the_marked_statement_nor_a_whole_call_is_folded():
    chain = [call(OLD_TERM, PREVIOUS, CUT)] * 2

    assert line_numbers_of_the_second_call(*chain) == [9]
    assert line_numbers_of_the_second_call(*chain, marked_sites={2: PREVIOUS.site}) == [3, 9]


@pytest.mark.slow
def test_the_write_and_the_refusal_are_marked_and_the_first_election_is_not_shown(tmp_path):
    with failure_of(plant_mutant("handler-replaces-the-tail", tmp_path / "mine"), "test_lost_appends", 1) as run:
        chain, story = run.report.causes.brief_chain, run.report.story

    marked_texts = [link.lines[link.place_of(story.marked_sites[number])].text for number, link in enumerate(chain, 1)]
    assert [link.name for link in chain] == ["append_entries", "append_entries"]
    assert [text.split()[0] for text in marked_texts] == ["self.log", "return"]
    assert [row.text for row in story.events if row.is_marked] == ["log is empty"]
    assert calls_html(PageCause(chain=chain, story=story)).count('class="marked"') == len(chain)


@pytest.mark.slow
def test_a_marked_write_that_a_clue_names_has_only_one_row(tmp_path):
    solution = plant_mutant("vote-taken-back-when-the-leader-speaks", tmp_path / "mine")

    with failure_of(solution, "test_many_elections", 4) as run:
        clues, story = run.report.causes.clues, run.report.story

    assert "voted_for changed" in clues[0].text
    assert [row.text for row in story.events if "voted_for" in row.text] == ["voted_for = None"]
