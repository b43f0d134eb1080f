"""The checker of strict serializability: it agrees with brute force, names each anomaly, and ends in time."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from itertools import combinations, permutations, product

import pytest

from tester.porcupine import (
    CheckResult,
    HistoryError,
    KvOutput,
    Operation,
    TxnInput,
    check_operations,
    check_operations_verbose,
    find_contradiction,
    transaction_model,
    verify_linearization,
)
from tester.porcupine.models.decide_transactions import analyse, legal_beginning
from tester.porcupine.models.dependency_graph import Anomaly
from tests.harness.tester.porcupine.brute_force import is_linearizable
from tests.harness.tester.porcupine.transaction_histories import FAULTS, formula_history, long_history, small_history

MODEL = transaction_model()


def commit(call, end, expected, writes, outcome="COMMITTED"):
    asked = TxnInput("commit", expected=tuple(expected.items()), writes=tuple(writes.items()))
    return Operation(f"c{call}-{end}", asked, call, outcome and KvOutput(outcome), end)


def get(call, end, key, value="", version=0):
    return Operation(
        f"g{call}", TxnInput("get", key), call, KvOutput("OK" if version else "NO_KEY", value, version), end
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
def test_it_agrees_with_brute_force(seed):
    draw, seen = random.Random(seed), Counter()
    for _ in range(1000):
        history = small_history(draw, draw.randint(2, 7))
        found, is_legal = analyse(history), is_linearizable(MODEL, history)
        assert isinstance(found, list) == is_legal, history
        order = found if is_legal else legal_beginning(history)
        assert verify_linearization(MODEL, history, order, partial=not is_legal), history
        seen[is_legal] += 1
    assert min(seen[True], seen[False]) > 200


@pytest.mark.slow
def test_the_search_agrees_with_a_truth_table():
    draw, seen, variables = random.Random(1), Counter(), range(1, 9)
    rows = [set(row) for row in product(*((each, -each) for each in variables))]
    for _ in range(60):
        clauses = [[draw.choice([each, -each]) for each in draw.sample(variables, 3)] for _ in range(40)]
        history, is_legal = formula_history(clauses), any(not any(map(row.isdisjoint, clauses)) for row in rows)
        found = analyse(history)
        assert isinstance(found, list) == is_legal, clauses
        assert not is_legal or verify_linearization(MODEL, history, found)
        seen[is_legal] += 1
    assert min(seen[True], seen[False]) > 10


@pytest.mark.slow
def test_the_timeout_ends_a_hard_search():
    seats = [range(1 + 14 * guest, 15 + 14 * guest) for guest in range(15)]
    unshared = [(-one, -other) for seat in zip(*seats, strict=True) for one, other in combinations(seat, 2)]
    assert check_operations_verbose(MODEL, formula_history([*seats, *unshared]), timeout=0.2)[0] is CheckResult.UNKNOWN


@pytest.mark.slow
@pytest.mark.parametrize("fault", FAULTS)
def test_a_fault_among_many_open_choices_is_found_and_named_alone(fault, monkeypatch):
    history = long_history(random.Random(1), clients=10, keys=10, length=600, lost=0.4, fault=fault)
    result, info = check_operations_verbose(MODEL, history)
    assert result is CheckResult.ILLEGAL
    named = [history[index] for index in find_contradiction(MODEL, info).operations]
    assert len(named) <= len(FAULTS[fault].split()) + 1
    last = max(each.return_time or 0 for each in named)
    earlier = {index for index, each in enumerate(history) if (each.return_time or last) < last - 1}
    assert earlier <= set(info.partial_linearizations[0][0]), "the drawn order reaches the fault"

    monkeypatch.setitem(FAULTS, fault, FAULTS[fault][:-1] + "?")
    history = long_history(random.Random(1), clients=10, keys=10, length=600, lost=0.4, fault=fault)
    assert verify_linearization(MODEL, history, analyse(history)), "without its last answer it is legal"


BOTH = {"x": 0, "y": 0}
ANOMALIES = {
    "lost update": [commit(0, 2, {"x": 0}, {"x": "a"}), commit(1, 3, {"x": 0}, {"x": "b"})],
    "stale read": [commit(0, 1, {"x": 0}, {"x": "a"}), get(2, 3, "x")],
    "read skew": [commit(0, 3, BOTH, {"x": "a", "y": "b"}), commit(1, 2, {"x": 1, "y": 0}, {})],
    "write skew": [commit(0, 2, BOTH, {"x": "a"}), commit(1, 3, BOTH, {"y": "b"})],
    "dirty read": [commit(0, 3, {"x": 0, "y": 5}, {"x": "a"}, "STALE"), get(1, 2, "x", "a", 1)],
    "garbage read": [get(0, 1, "x", "a", 1)],
    "future read": [get(0, 1, "x", "a", 1), commit(2, 3, {"x": 0}, {"x": "a"})],
    "circular information flow": [
        commit(0, 2, {"x": 0, "y": 1}, {"x": "a"}),
        commit(1, 3, {"x": 1, "y": 0}, {"y": "b"}),
    ],
    "false refusal": [commit(0, 1, BOTH, {"x": "a"}, "STALE")],
    "inconsistent outcome": [
        commit(0, None, BOTH, {"x": "a", "y": "a"}, None),
        commit(1, None, {"x": 0, "w": 0}, {"x": "a", "w": "a"}, None),
        get(2, 3, "x", "a", 1),
        commit(4, 5, {"y": 0, "w": 0}, {}),
    ],
    "false conflict": [commit(0, 1, BOTH, {"x": "a"}, "CONFLICT")],
}


@pytest.mark.parametrize("name", ANOMALIES)
def test_an_anomaly_is_named_with_its_operations_alone(name):
    bystanders = [commit(-2, 5, {"z": 0}, {"z": "c"}), get(6, 7, "z", "c", 1)]
    history = [*ANOMALIES[name], *bystanders]
    found = analyse(history)
    assert isinstance(found, Anomaly)
    assert (found.name, sorted(found.operations)) == (name, list(range(len(ANOMALIES[name]))))
    result, info = check_operations_verbose(MODEL, history)
    assert result is CheckResult.ILLEGAL
    assert find_contradiction(MODEL, info).edges == found.edges


@pytest.mark.parametrize(("seen_of_y", "is_legal"), [(("b", 1), True), (("", 0), False)], ids=["whole", "half"])
def test_the_commit_of_a_dead_clerk_happens_wholly_or_not_at_all(seen_of_y, is_legal):
    history = [commit(0, None, BOTH, {"x": "a", "y": "b"}, None), get(1, 2, "x", "a", 1), get(3, 4, "y", *seen_of_y)]
    assert (check_operations(MODEL, history) is CheckResult.OK) == is_legal


@pytest.mark.parametrize(
    ("rival", "late", "is_legal"),
    [
        pytest.param(get(4, 5, "y"), 0, True, id="running"),
        pytest.param(commit(0, None, {"y": 0}, {}, None), 0, True, id="dead"),
        pytest.param(get(0, 1, "y"), 0, False, id="ended"),
        pytest.param(get(0, 1, "y"), 3, True, id="its request may still be under way"),
        pytest.param(get(4, 5, "z"), 0, False, id="on another key"),
    ],
)
def test_a_conflict_needs_a_rival(rival, late, is_legal):
    history = [rival, commit(3, 6, BOTH, {}, "CONFLICT")]
    assert (check_operations(transaction_model(late=late), history) is CheckResult.OK) == is_legal


@pytest.mark.slow
def test_a_long_history_is_decided_without_a_step_of_the_model():
    history = long_history(random.Random(1), clients=30, keys=100, length=5000)
    model = replace(MODEL, step=lambda *_: pytest.fail("a search has begun"))
    assert check_operations(model, history) is CheckResult.OK
    assert check_operations(model, [*history, get(10**9, 10**9, "k0")]) is CheckResult.ILLEGAL


def test_a_write_without_an_expected_version_is_refused():
    with pytest.raises(HistoryError, match="writes 'y' without an expected version"):
        check_operations(MODEL, [commit(0, 1, {"x": 0}, {"y": "a"})])


def test_the_place_of_one_refusal_does_not_make_another_false():
    history = [
        commit(2, None, {"x": 0}, {"x": "a"}, None),
        commit(4, 5, {"x": 0}, {}, "STALE"),
        commit(4, None, {"x": 1}, {"x": "b"}, None),
        commit(7, 8, {"x": 1}, {}),
        commit(8, 8, {"x": 1}, {}, "STALE"),
    ]
    assert {check_operations(MODEL, each) for each in permutations(history)} == {CheckResult.OK}
