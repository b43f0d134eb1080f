"""What the recording knows of a changed list, and how a sequence diagram words the changes of a call."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from labrpc.analysis.recording.fields import Fields
from labrpc.analysis.recording.plain_values import PlainValues
from labrpc.analysis.recording.recording import Change, ListEdit, Origin
from tester.report.causes.chain import Write
from tester.report.causes.shown_calls import Call, Row
from tester.report.causes.writes import writes_of

SITE = "raft/raft.py:7"


class Server:
    def __init__(self) -> None:
        self.log = [10, 11, 12]
        self.votes = {}


def edits_after(*acts) -> list[ListEdit | None]:
    """Returns the `edit` of each change that is recorded while `acts` change a server."""
    edits, server = [], Server()
    fields = Fields(PlainValues([__name__]), lambda field, value, items, edit: edits.append(edit))
    fields.adopt(server)
    edits.clear()
    for act in acts:
        act(server)
        for value in server, server.log, server.votes:
            fields.update(value)
    return edits


@pytest.mark.parametrize(
    ("act", "edit"),
    [
        pytest.param(lambda server: server.log.append(13), ListEdit(3, 3, 4), id="append"),
        pytest.param(lambda server: server.log.pop(), ListEdit(2, 3, 2), id="pop"),
        pytest.param(lambda server: server.log.clear(), ListEdit(0, 3, 0), id="clear"),
        pytest.param(lambda server: server.log.pop(0), ListEdit(0, 3, 2), id="pop the first"),
        pytest.param(lambda server: server.log.__setitem__(1, 7), ListEdit(1, 3, 3), id="overwrite"),
        pytest.param(lambda server: setattr(server, "log", server.log[:1]), ListEdit(1, 3, 1), id="a shorter copy"),
        pytest.param(lambda server: server.votes.update(a=1), None, id="a dict"),
    ],
)
def test_the_recording_says_where_a_list_has_changed(act, edit):
    assert edits_after(act) == [edit]


def test_a_change_inside_an_item_does_not_repeat_the_lists_last_edit():
    edits, server = [], Server()
    fields = Fields(PlainValues([__name__]), lambda field, value, items, edit: edits.append(edit))
    fields.adopt(server)

    server.log.append([])
    fields.update(server.log)
    server.log[-1].append(1)
    fields.update(server.log[-1])

    assert edits[-2:] == [ListEdit(3, 3, 4), None]


def change(name, value, items="", edit=None, *, at=5, site=SITE) -> Change:
    return Change(Origin(at, "0", "main", (site,), 0, 0), f"Raft.{name}", value, items, edit)


def writes(*changes: Change) -> tuple[Write, ...]:
    step = SimpleNamespace(changes=changes, code=SimpleNamespace(site=SITE, sites=[SITE]))
    return writes_of(Call(step, [Row(step, 0, {})]))


LONG = "log[2] = Entry(term=1, command='a rather long command')"


@pytest.mark.parametrize(
    ("made", "text"),
    [
        (change("commit_index", "4"), "commit_index = 4"),
        (change("next_index", "[1, 4]", "next_index[1] = 4", ListEdit(1, 2, 2)), "next_index[1] = 4"),
        (change("log", "[…]", LONG, ListEdit(2, 2, 3)), "log grows: length 2 → 3"),
        (change("log", "[…]", LONG, ListEdit(1, 5, 1)), "log shrinks: length 5 → 1"),
        (change("log", "[…]", LONG, ListEdit(2, 5, 3)), "log[2:] is replaced; length 5 → 3"),
        (change("log", "[…]", LONG, ListEdit(2, 3, 3)), "overwrites log[2]"),
    ],
)
def test_a_write_is_quoted_if_it_is_short_and_described_otherwise(made, text):
    assert writes(made) == (Write(5, SITE, text),)


@pytest.mark.parametrize(
    "made",
    [
        pytest.param(change("role", "LEADER"), id="role"),
        pytest.param(change("current_term", "3"), id="term"),
        pytest.param(change("deadline", "0.512"), id="timer"),
        pytest.param(change("commit_index", None), id="deleted"),
        pytest.param(change("snapshot", "b'abc…'"), id="unreadable"),
        pytest.param(change("data", "{…}", "data['k'] = 'abc…xyz'"), id="an unreadable item"),
        pytest.param(change("waiters", "{…}", "waiters[351265215394206] is removed"), id="a random ID"),
        pytest.param(change("commit_index", "4", site="raft/raft.py:90"), id="by a line that is not shown"),
    ],
)
def test_a_write_that_would_tell_the_reader_nothing_is_left_out(made):
    assert writes(made) == ()


def test_a_list_that_is_cut_and_then_refilled_is_told_by_the_cut():
    told = writes(change("log", "[…]", LONG, ListEdit(4, 6, 4)), change("log", "[…]", LONG, ListEdit(4, 4, 5), at=6))
    assert told == (Write(5, SITE, "log shrinks: length 6 → 4"),)


def test_the_write_for_which_a_call_is_shown_comes_last():
    def step(site, made):
        return SimpleNamespace(changes=[made], code=SimpleNamespace(site=site, sites=[site]))

    wrong = step(SITE, change("commit_index", "4"))
    later = step("raft/raft.py:90", change("voted_for", "1", site="raft/raft.py:90"))

    told = writes_of(Call(wrong, [Row(wrong, 0, {}), Row(later, 0, {})]))

    assert [write.text for write in told] == ["voted_for = 1", "commit_index = 4"]


def test_only_the_last_write_to_each_field_is_told():
    told = writes(change("commit_index", "4"), change("voted_for", "1"), change("commit_index", "5", at=6))
    assert set(told) == {Write(6, SITE, "commit_index = 5"), Write(5, SITE, "voted_for = 1")}
