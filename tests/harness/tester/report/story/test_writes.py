"""What the recording knows of a changed list, and how a sequence diagram words the changes of a call."""

from __future__ import annotations

import ast
from types import SimpleNamespace

import pytest

from labrpc.analysis.recording.fields import Fields
from labrpc.analysis.recording.plain_values import PlainValues
from labrpc.analysis.recording.recording import Change, ListEdit, Log, Origin, Recording, ServerState, Variable
from tester.report.causes.chain import Write
from tester.report.causes.excerpts import Row
from tester.report.causes.log_writes import log_text
from tester.report.causes.shown_calls import Call
from tester.report.causes.writes import writes_of
from tester.report.state.server_states import ServerStates
from tester.trace.run_elements import RunTrace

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


def step(*changes: Change, site=SITE, source="pass", is_in_constructor=False):
    nodes = list(ast.walk(ast.parse(source)))
    code = SimpleNamespace(file="raft/raft.py", site=site, sites=[site], changes=changes, nodes=nodes)
    return SimpleNamespace(
        changes=changes, code=code, saves=False, decides=False, is_in_a_lock=False, is_in_constructor=is_in_constructor
    )


def writes_by(anchor, *other_steps, states=()) -> tuple[Write, ...]:
    recording = Recording(attributes={Variable.ROLE: ["role"], Variable.TERM: ["current_term"]}, states=list(states))
    call = Call(anchor, [Row(each, 0, {}) for each in (anchor, *other_steps)], anchor)
    return writes_of(call, recording, ServerStates(RunTrace()))


def writes(*changes: Change) -> tuple[Write, ...]:
    return writes_by(step(*changes))


LONG = "jobs[2] = Entry(term=1, command='a rather long command')"


@pytest.mark.parametrize(
    ("made", "text"),
    [
        (change("commit_index", "4"), "commit_index = 4"),
        (change("next_index", "[1, 4]", "next_index[1] = 4", ListEdit(1, 2, 2)), "next_index[1] = 4"),
        (change("jobs", "[…]", LONG, ListEdit(2, 2, 3)), "jobs grows: length 2 → 3"),
        (change("jobs", "[…]", LONG, ListEdit(1, 5, 1)), "jobs shrinks: length 5 → 1"),
        (change("jobs", "[…]", LONG, ListEdit(2, 5, 3)), "jobs[2:] is replaced; length 5 → 3"),
        (change("jobs", "[…]", LONG, ListEdit(2, 3, 3)), "overwrites jobs[2]"),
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
        pytest.param(change("electionRandomTimeout", "358"), id="a timer in milliseconds"),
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
    told = writes(change("jobs", "[…]", LONG, ListEdit(4, 6, 4)), change("jobs", "[…]", LONG, ListEdit(4, 4, 5), at=6))
    assert told == (Write(5, SITE, "jobs shrinks: length 6 → 4"),)


@pytest.mark.parametrize(
    ("anchor", "is_in_constructor", "texts"),
    [
        (step(), False, ["voted_for = 1"]),
        (step(), True, []),
        (step(change("commit_index", "4")), False, ["commit_index = 4"]),
        (step(change("role", "LEADER")), False, []),
        (step(change("current_term", "3"), change("voted_for", "2")), True, []),
    ],
)
def test_a_write_is_not_told_at_a_start_or_if_its_call_is_shown_for_another(anchor, is_in_constructor, texts):
    site = "raft/raft.py:90"
    later = step(change("voted_for", "1", site=site), site=site, is_in_constructor=is_in_constructor)

    assert [write.text for write in writes_by(anchor, later)] == texts


def test_a_new_list_is_not_told_as_a_change_of_one_item():
    made = change("match_index", "[0, 0]", "match_index[1] = 0", ListEdit(1, 2, 2))

    assert writes_by(step(made, source="self.match_index = [0] * n")) == (Write(5, SITE, "match_index = [0, 0]"),)


def test_a_list_of_a_raft_is_never_told_by_its_length():
    made = change("_encoded", "[]", LONG, ListEdit(0, 6, 0))

    assert writes_by(step(made), states=[ServerState(0, 0, "0")]) == ()


@pytest.mark.parametrize(
    ("log", "text"),
    [
        (Log(1, ()), "log is empty"),
        (Log(1, ((1, 1),)), "log has 1"),
        (Log(1, ((1, 3), (2, 1))), "log has 1–4"),
        (Log(1, ((1, 2), (2, 2))), "log has 1–4, replaced from 3"),
        (Log(13, ()), "log ends at 12"),
        (Log(3, ((1, 1),)), "log drops entries before 3"),
        (Log(4, ()), "log drops entries before 4"),
        (Log(3, ((2, 2),)), "log ends at 4, replaced from 3"),
    ],
)
def test_a_log_is_told_by_its_indices(log, text):
    assert log_text(Log(1, ((1, 3),)), log) == text


def test_only_the_last_write_to_each_field_is_told():
    told = writes(change("commit_index", "4"), change("voted_for", "1"), change("commit_index", "5", at=6))
    assert set(told) == {Write(6, SITE, "commit_index = 5"), Write(5, SITE, "voted_for = 1")}
