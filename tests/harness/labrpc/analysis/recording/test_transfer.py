"""A recording leaves its child process whole, and hostile data builds nothing but plain values."""

from __future__ import annotations

import msgspec
import pytest

from labrpc.analysis.recording import transfer
from labrpc.analysis.recording.host import Recorder
from labrpc.analysis.recording.machine_states import MachineState
from labrpc.analysis.recording.recording import Change, Origin
from labrpc.analysis.recording.state_copies import NOT_COMPARED, Instance
from labrpc.analysis.recording.trail import Received, Seen, Trail
from labrpc.compiler.bundle import CodeBundle


def new_recorder():
    return Recorder(CodeBundle({}, {}))


def moved(recorder):
    transfer.fill(arrived := new_recorder(), transfer.export(recorder))
    return arrived


def an_origin():
    return Origin(5, "0", "main", ("raft/raft.py:7",), 0, 1)


def test_an_origin_stays_one_object_and_equal_origins_stay_two():
    recorder, origin = new_recorder(), an_origin()
    recorder.recording.origins = {1: origin, 2: an_origin()}
    recorder.recording.changes = [change := Change(origin, "Raft.term", "1", "")]
    recorder.trails = [trail := Trail("0")]
    trail += Received(3, origin), change

    arrived = moved(recorder)

    [(received, listed)], origins = arrived.trails, arrived.recording.origins
    assert received.origin is listed.origin is origins[1] is not origins[2]
    assert arrived.recording.changes[0] is listed


def test_values_keep_their_types():
    recorder, values = new_recorder(), [1, True, 1.0, -(1 << 200), None, "é"]
    recorder.trails = [trail := Trail("0")]
    trail += (Seen("key", "label", value, 0) for value in values * 2)
    fields = {"Store.data": {(1, "a"): frozenset({b"x"}), "k": Instance("Entry", (("lock", NOT_COMPARED),))}}
    recorder.observations.machines.replicas = {("", 1, 0): [MachineState(an_origin(), 1, fields)]}

    arrived = moved(recorder)

    assert [repr(seen.value) for seen in arrived.trails[0]] == [*map(repr, values * 2)]
    assert repr(arrived.observations.machines.replicas["", 1, 0][0].fields) == repr(fields)


def test_no_escape_sequence_arrives():
    recorder = new_recorder()
    recorder.recording.changes = [Change(an_origin(), "Raft.\x9b2J", "\x1b]0;title\a", "")]
    assert moved(recorder).recording.changes[0].text == "\\x9b2J = \\x1b]0;title\a"


@pytest.mark.parametrize(
    "change",
    [
        Change(an_origin(), "Raft.term", ["no text"], ""),
        Change(Origin(5, "0", "main", (an_origin(),), 0, 1), "Raft.term", "1", ""),
        "no change",
    ],
    ids=["value", "nested origin", "item"],
)
def test_a_recording_with_wrong_types_is_refused(change):
    recorder = new_recorder()
    recorder.recording.changes = [change]
    with pytest.raises(msgspec.ValidationError):
        moved(recorder)


def test_the_recorders_own_error_is_not_lost():
    recorder = new_recorder()
    recorder.give_up(KeyError("mine"))
    with pytest.raises(ValueError, match="mine"):
        moved(recorder)
