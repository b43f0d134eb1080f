"""A long id has one short name in the whole report, and no other id has that name."""

from __future__ import annotations

import pytest
from rich.text import Span, Text

from tester.report.causes.chain import ChainLine, Link
from tester.report.drawings.short_names import ShortNames
from tester.trace.journal_reader import read
from tester.trace.message_text import words
from tests.harness.tester.report.clues.test_claims import Story


def names_of(*ids: object) -> ShortNames:
    run = Story()
    run.send("c0", "0", "KV.prepare", ids=list(ids))
    return ShortNames(read(run.events))


@pytest.mark.parametrize(
    "long_id", [59973773504, 1265503132964037470, "828a0e4e92a0a388", "0e4e92a0-828a-4a38-8c13-07159723bfdd"]
)
def test_an_id_and_its_abbreviations_get_the_same_name(long_id):
    names = names_of(long_id)

    text = names.in_text(f"{long_id} {words([long_id])} {words(long_id, 14)}.")

    assert text.replace("'", "") == "<A> [<A>] <A>."
    assert names.legend == f"<A>={long_id}"


def test_similar_ids_get_different_names_and_their_common_abbreviation_gets_none():
    ids = range(10**15, 10**15 + 60)
    names = names_of(*ids)

    assert len({names.in_text(str(each)) for each in ids}) == 60
    assert names.in_text(f"{ids[26]} 1000…") == "<A1> 1000…"


@pytest.mark.parametrize("text", ["123456789", "0.59973773504", "59973773504.5", "2027-01-03", "deadline=7629414000"])
def test_other_numbers_stay(text):
    names = names_of(123456789, 59973773504, "2027-01-03")
    assert (names.in_text(text), names.legend) == (text, "")


def test_a_table_keeps_its_columns_and_styles():
    row = Text.assemble("by ", ("59973773504", "red"), "!  ", ("next", "dim"))

    named_row = names_of(59973773504).in_line(row)

    assert named_row.plain == "by <A>!          next"
    assert [span for span in named_row.spans if span.style] == [Span(3, 6, "red"), Span(17, 21, "dim")]


def test_the_source_code_keeps_its_literals():
    line = ChainLine("a.py:1", "if x == 59973773504:", "true: x=59973773504")

    call = names_of(59973773504).in_call(Link("0", 0, "f(x=59973773504)", 0, "", (line,)))

    assert (call.function, call.lines[0].text, call.lines[0].outcome) == ("f(x=<A>)", line.text, "true: x=<A>")
