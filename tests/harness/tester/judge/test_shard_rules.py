"""The rules of moving shards, on hand-made messages: what breaks each, and what only looks like it."""

from __future__ import annotations

from typing import Any

import pytest

from labrpc import shard_of
from labrpc.base.verdict import RULES, Rule, Verdict
from labrpc.wire.codec import Record, encode
from labrpc.wire.journal import Controlled, Journal, Sent
from tester.judge.shard_rules import (
    DELETE_AFTER_INSTALL,
    FROZEN_REFUSES,
    FROZEN_SAYS_SO,
    INSTALLS_WHAT_FROZE,
    NO_LOST_PUT,
    NO_STRAY_REQUEST,
    OLD_IS_REFUSED,
    ONE_OWNER,
    ONLY_OLD_IS_OLD,
    SHARD_WAITS,
    ShardRules,
)
from tests.harness.verdicts import golden

SHARD = shard_of("k")


class Wire:
    """Passes messages about the key "k" and its shard to the rules, and lists the broken ones."""

    now = 2_500_000_000

    def __init__(self, *, judges_answers: bool = True) -> None:
        self.broken: list[Rule] = []
        self.verdicts: list[Verdict] = []
        self.journal = Journal()
        self.rules = ShardRules(self, judges_answers=judges_answers)
        self.journal.subscribe(self.rules.observe, ShardRules.observes)

    def rule_broken(self, verdict: Verdict) -> None:
        self.broken.append(RULES[verdict.rule])
        self.verdicts.append(verdict)

    def send(self, source: str, target: str, method: str, body: Any, reply_to: int = 0) -> Sent:
        payload = encode(Record("Message", body) if isinstance(body, dict) else body)
        event = Sent(self.now, len(self.journal) + 1, reply_to, source, 1, target, method, payload)
        self.journal.append(event)
        return event

    def answer(self, request: Sent, err: str, **fields: Any) -> None:
        self.send(request.target, request.source, request.method, {"err": err, **fields}, request.message)

    def move(self, kind: str, group: int, number: int, err: str = "OK", state: str = "data") -> None:
        """The controller sends a freeze, install or delete, and the group answers it."""
        request = self.send("k0", f"{group}.0", f"KV.{kind}", {"shard": SHARD, "number": number, "state": state})
        self.answer(request, err, state=state)

    def call(self, name: str, clerk: str = "c0") -> None:
        self.journal.append(Controlled(self.now, clerk, 1, name, encode(("k",))))

    def request(self, name: str, clerk: str = "c0", **fields: Any) -> Sent:
        return self.send(clerk, "1.0", f"KV.{name}", {"key": "k", **fields})

    def get(self, err: str, version: Any = 0, clerk: str = "c0") -> None:
        self.call("get", clerk)
        self.answer(self.request("get", clerk), err, version=version)

    def put(self, err: str, version: int, **fields: Any) -> None:
        self.call("put")
        self.answer(self.request("put", value="v", version=version, **fields), err)


# ------------------------------------------------------------------ freezes, installs, deletes

MOVE = [("freeze", 1, 2), ("install", 2, 2), ("delete", 1, 2)]


@pytest.mark.parametrize(
    ("moves", "broken"),
    [
        pytest.param([*MOVE, *MOVE], [], id="a move and its repetition"),
        pytest.param([*MOVE, ("delete", 3, 2)], [], id="a delete at another group too"),
        pytest.param([*MOVE, ("install", 3, 2)], [ONE_OWNER], id="an install at another group too"),
        pytest.param([MOVE[0], ("install", 2, 2, "OK", "other data")], [INSTALLS_WHAT_FROZE], id="another state"),
        pytest.param([*MOVE, ("install", 2, 2, "OK", "")], [NO_STRAY_REQUEST], id="another state after the install"),
        pytest.param(
            [MOVE[0], ("install", 2, 2, "WRONG_LEADER"), ("install", 2, 2, "OK", "")],
            [INSTALLS_WHAT_FROZE],
            id="another state after a failed install",
        ),
        pytest.param([("freeze", 2, 3), ("install", 2, 2, "OLD")], [NO_STRAY_REQUEST], id="an outdated install"),
        pytest.param([("install", 1, 1)], [NO_STRAY_REQUEST], id="an install of the first configuration"),
        pytest.param([("install", 2, 1)], [INSTALLS_WHAT_FROZE], id="the same at a new group"),
        pytest.param([("freeze", 1, 3), ("delete", 1, 2, "OLD")], [NO_STRAY_REQUEST], id="an outdated delete"),
        pytest.param([*MOVE, ("freeze", 2, 2)], [ONE_OWNER], id="a freeze of what was just installed"),
        pytest.param(
            [*MOVE, ("freeze", 2, 3), ("freeze", 2, 2, "OLD")], [NO_STRAY_REQUEST], id="the same when it is outdated"
        ),
        pytest.param([("freeze", 2, 3), ("freeze", 2, 2, "OLD"), MOVE[0]], [], id="an ignored freeze names no owner"),
        pytest.param([MOVE[0], MOVE[2]], [DELETE_AFTER_INSTALL], id="no install"),
        pytest.param(
            [MOVE[0], ("install", 2, 2, "WRONG_LEADER"), MOVE[2]], [DELETE_AFTER_INSTALL], id="a failed install"
        ),
        pytest.param([("freeze", 1, 2, "OLD")], [ONLY_OLD_IS_OLD], id="OLD for the newest number"),
        pytest.param([("freeze", 1, 3), ("freeze", 1, 2, "OLD")], [], id="OLD for an older number"),
        pytest.param([("freeze", 1, 3), MOVE[0], MOVE[0]], [OLD_IS_REFUSED] * 2, id="OK for an older number"),
        pytest.param([MOVE[0], ("freeze", 1, 3)], [], id="OK for a newer number"),
    ],
)
def test_moves_are_judged_by_their_order_and_numbers(moves, broken):
    wire = Wire()
    for move in moves:
        wire.move(*move)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("source", "target", "body", "broken"),
    [
        pytest.param("k0", "1.0", {"shard": SHARD, "number": 2}, [DELETE_AFTER_INSTALL], id="a controller's"),
        pytest.param("2.0", "1.0", {"shard": SHARD, "number": 2}, [], id="a server's"),
        pytest.param("k0", "0", {"shard": SHARD, "number": 2}, [], id="to no group"),
        pytest.param("k0", "1.0", {"shards": [SHARD], "number": 2}, [], id="other fields"),
        pytest.param("k0", "1.0", (SHARD, 2), [], id="no message"),
    ],
)
def test_only_a_controllers_readable_request_to_a_group_is_a_move(source, target, body, broken):
    wire = Wire()
    wire.send(source, target, "KV.delete", body)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("moves", "numbers"),
    [
        pytest.param(MOVE[:2], [2], id="no delete"),
        pytest.param([*MOVE[:2], ("delete", 1, 2, "WRONG_LEADER")], [2], id="a failed delete"),
        pytest.param(MOVE, [], id="a delete"),
        pytest.param([*MOVE[:2], ("freeze", 1, 2, "WRONG_GROUP")], [], id="the group no longer has it"),
        pytest.param([*MOVE[:2], ("freeze", 2, 3), ("install", 1, 3), ("delete", 2, 3)], [], id="it has come back"),
        pytest.param([MOVE[0], ("freeze", 1, 3)], [3], id="a newer freeze"),
    ],
)
def test_a_shard_is_left_frozen_until_it_is_deleted_or_comes_back(moves, numbers):
    wire = Wire()
    for move in moves:
        wire.move(*move)
    assert [move.number for move in wire.rules.left_frozen()] == numbers


@pytest.mark.parametrize(
    ("moves", "events"),
    [
        pytest.param([("freeze", 1, 1), MOVE[1]], (2, 3), id="a freeze with the old number"),
        pytest.param([*MOVE[:2], ("delete", 1, 3)], (4, 5), id="a delete with the next number"),
        pytest.param([*MOVE, ("install", 1, 3)], (7,), id="no freeze"),
        pytest.param([MOVE[0], ("install", 1, 2), MOVE[2]], (4, 5), id="an install at the old group"),
        pytest.param([MOVE[0], ("install", 2, 2, "OK", "other data")], (3,), id="another state"),
    ],
)
def test_a_verdict_tells_a_wrong_number_from_a_wrong_state_and_a_missing_step(moves, events):
    wire = Wire()
    for move in moves:
        wire.move(*move)
    [verdict] = wire.verdicts
    assert verdict.events == events
    golden(verdict.text)


def test_an_ignored_install_is_no_move():
    wire = Wire()
    wire.move("install", 1, 1)
    assert not wire.rules.has_moved()
    for move in MOVE:
        wire.move(*move)
    assert wire.rules.has_moved()


@pytest.mark.parametrize(("state", "is_lost"), [("data", False), ("", True)])
def test_a_repeated_freeze_shows_whether_the_group_still_has_the_state(state, is_lost):
    wire = Wire()
    for move in (*MOVE, ("freeze", 1, 2, "OK", state)):
        wire.move(*move)
    assert wire.rules.has_lost_its_state(SHARD, 2) == is_lost


# ------------------------------------------------------------------ gets and puts


@pytest.mark.parametrize(
    ("err", "rule"), [("OK", FROZEN_REFUSES), ("NO_KEY", FROZEN_REFUSES), ("VERSION", FROZEN_SAYS_SO)]
)
def test_a_frozen_shard_that_refuses_the_version_of_a_put_only_breaks_advice(err, rule):
    wire = Wire()
    wire.move(*MOVE[0])
    wire.put(err, 1)
    assert wire.broken == [rule]


@pytest.mark.parametrize(
    ("later", "err", "broken"),
    [
        pytest.param([], "OK", [FROZEN_REFUSES], id="it serves the get"),
        pytest.param([], "WRONG_GROUP", [], id="it refuses the get"),
        pytest.param([MOVE[1], ("freeze", 2, 3), ("install", 1, 3)], "OK", [], id="the shard has come back"),
    ],
)
def test_a_group_serves_a_frozen_shard_only_after_a_newer_install(later, err, broken):
    wire = Wire()
    for move in (MOVE[0], *later):
        wire.move(*move)
    wire.get(err, 1)
    assert wire.broken == broken


@pytest.mark.parametrize(("judges_answers", "broken"), [(True, [FROZEN_REFUSES]), (False, [])])
def test_answers_that_are_not_the_clerks_results_are_not_judged(judges_answers, broken):
    wire = Wire(judges_answers=judges_answers)
    wire.move(*MOVE[0])
    wire.get("OK", 1)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("call", "name", "broken"), [("get", "get", [FROZEN_REFUSES]), ("put", "get", []), ("peek", "peek", [])]
)
def test_only_the_requests_of_a_clerks_current_get_or_put_are_judged(call, name, broken):
    wire = Wire()
    wire.move(*MOVE[0])
    wire.call(call)
    wire.answer(wire.request(name), "OK")
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("operation", "err", "version", "broken"),
    [
        pytest.param(Wire.get, "OK", 1, [NO_LOST_PUT], id="an older version"),
        pytest.param(Wire.get, "OK", 2, [], id="the same version"),
        pytest.param(Wire.get, "OK", None, [], id="no version"),
        pytest.param(Wire.get, "NO_KEY", 2, [NO_LOST_PUT], id="a get finds no key"),
        pytest.param(Wire.put, "NO_KEY", 2, [NO_LOST_PUT], id="a put finds no key"),
        pytest.param(Wire.put, "VERSION", 1, [], id="a put of an older version is refused"),
    ],
)
def test_a_put_is_lost_only_if_an_answer_shows_an_older_version(operation, err, version, broken):
    wire = Wire()
    wire.put("OK", 1)
    operation(wire, err, version)
    assert wire.broken == broken


@pytest.mark.parametrize(("err", "broken"), [("OK", [NO_LOST_PUT]), ("VERSION", [])])
def test_a_refused_put_shows_no_version(err, broken):
    wire = Wire()
    wire.put(err, 7)
    wire.get("OK", 1)
    assert wire.broken == broken


@pytest.mark.parametrize(("fields", "broken"), [({}, [FROZEN_REFUSES]), ({"id": 0}, [FROZEN_REFUSES]), ({"id": 7}, [])])
def test_a_group_may_repeat_its_answer_from_before_a_freeze_to_a_request_that_it_recognizes(fields, broken):
    wire = Wire()
    wire.put("OK", 1, **fields)
    wire.move(*MOVE[0])
    wire.put("OK", 1, **fields)
    assert wire.broken == broken


@pytest.mark.parametrize(
    ("old", "new", "broken"),
    [("put", "put", []), ("put", "get", [FROZEN_REFUSES]), ("get", "put", [FROZEN_REFUSES])],
)
def test_a_put_that_a_newer_put_has_followed_may_get_any_answer(old, new, broken):
    wire = Wire()
    wire.move(*MOVE[0])
    wire.call(old)
    late = wire.request(old, id=1)
    wire.call(new)
    wire.request(new, id=2)
    wire.answer(late, "OK")
    assert wire.broken == broken


def test_the_retry_of_an_older_put_does_not_end_the_newer_one():
    wire = Wire()
    wire.move(*MOVE[0])
    wire.call("put")
    wire.request("put", id=1)
    wire.call("put")
    newer = wire.request("put", id=2)
    wire.call("put")
    wire.request("put", id=1)
    wire.answer(newer, "OK")
    assert wire.broken == [FROZEN_REFUSES]


@pytest.mark.parametrize(
    ("moves", "err", "broken"),
    [
        pytest.param([], "NO_KEY", [SHARD_WAITS], id="it serves the get"),
        pytest.param([], "WRONG_GROUP", [], id="it refuses the get"),
        pytest.param([MOVE[0], ("install", 3, 2)], "NO_KEY", [SHARD_WAITS], id="another group was given the shard"),
        pytest.param([MOVE[0], ("install", 2, 2, "WRONG_LEADER")], "NO_KEY", [], id="an install may have taken effect"),
    ],
)
def test_a_new_group_serves_only_a_shard_that_it_was_given(moves, err, broken):
    wire = Wire()
    for move in moves:
        wire.move(*move)
    wire.call("get")
    wire.answer(wire.send("c0", "2.0", "KV.get", {"key": "k"}), err, version=0)
    assert wire.broken == broken
