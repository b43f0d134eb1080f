"""The textbook search and the general search share the work, so a history is decided about as fast as by the better."""

from __future__ import annotations

import itertools
from dataclasses import replace

import pytest

from tester.porcupine import (
    CheckResult,
    Model,
    Operation,
    Reply,
    Request,
    StringKvInput,
    StringKvOutput,
    check_operations,
    check_operations_verbose,
    checker,
    queue_model,
    time_limit,
    verify_linearization,
)
from tester.porcupine.model_steps import Stepper
from tester.porcupine.search import wing_gong_search
from tester.porcupine.search.partition_check import PartitionCheck
from tester.porcupine.search.wing_gong_search import TextbookSearch
from tests.harness.tester.porcupine.compare_methods import bare
from tests.harness.tester.porcupine.generated_histories import MODELS, simulate

STRINGS = bare(MODELS["string"]())


def append(client, text, start, end=None) -> Operation:
    return Operation(client, StringKvInput("append", "x", text), start, None if end is None else StringKvOutput(), end)


def get(client, text, start, end) -> Operation:
    return Operation(client, StringKvInput("get", "x"), start, StringKvOutput(text), end)


def misleading_appends(clients: int) -> list[Operation]:
    """Concurrent appends that took effect in the order of their calls, except for the last seven.

    They return in the opposite order, which is the order that the general search tries first.
    """
    texts = [f"{client} " for client in range(clients)]
    history = [append(client, text, client, 2 * clients - client) for client, text in enumerate(texts)]
    return [*history, get("reader", "".join(texts[:-7] + texts[:-8:-1]), 3 * clients, 3 * clients + 1)]


def decided(model: Model, history: list[Operation], turns: int) -> PartitionCheck:
    """Returns the check of `history` after its verdict, or after `turns` turns."""
    check = PartitionCheck(model, history)
    check.begin()
    for _ in range(turns):
        if check.verdict is CheckResult.UNKNOWN:
            check.advance()
    return check


# -------------------------------------------------------------- who gets the steps


@pytest.mark.parametrize("kind", MODELS)
def test_a_long_easy_history_needs_no_general_search(kind):
    history = simulate(kind, seed=1, operations=500, clients=2, values=5)
    of_many_clients = [replace(operation, client_id=number) for number, operation in enumerate(history)]

    check = decided(replace(MODELS[kind](), decide=None), of_many_clients, turns=0)

    assert check.verdict is CheckResult.OK


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "history"),
    [
        (STRINGS, misleading_appends(12)),
        (STRINGS, misleading_appends(50)),
        (STRINGS, [*misleading_appends(12), append("lost", "never seen", 100)]),
        (replace(MODELS["string"](), foresight=None), misleading_appends(50)),
        (replace(STRINGS, equal=str.__eq__, hash=hash), misleading_appends(12)),
    ],
    ids=["12 clients", "50 clients", "an unknown outcome", "traits", "boxed states"],
)
def test_the_textbook_search_gets_long_turns_if_each_order_leads_to_another_state(model, history):
    assert decided(model, history, turns=0).verdict is CheckResult.UNKNOWN
    assert decided(model, history, turns=6).verdict is CheckResult.OK


def test_the_textbook_search_gets_long_turns_in_a_built_in_model_without_foresight():
    values = [0, *range(11)]  # a repeated value makes the model search
    history = [Operation(n, Request("enqueue", value), n, Reply(), 30 - n) for n, value in enumerate(values)]
    for n, value in enumerate(values[:-6] + values[:-7:-1]):
        history.append(Operation("taker", Request("dequeue"), 40 + 2 * n, Reply(value), 41 + 2 * n))

    assert decided(queue_model(), history, turns=3).verdict is CheckResult.OK


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "history"),
    [
        (bare(MODELS["register"]()), simulate("register", seed=2, operations=500, clients=14)),
        (STRINGS, [*(append(n, f"{n} ", n) for n in range(30)), get("reader", "never appended", 40, 41)]),
        (MODELS["string"](), simulate("string", seed=1, operations=500, clients=50)),
    ],
    ids=["many orders lead to one state", "many unknown outcomes", "foresight"],
)
def test_the_textbook_search_gets_short_turns_where_it_has_little_chance(model, history, monkeypatch):
    granted, advance = [], TextbookSearch.advance
    check = decided(model, history, turns=0)
    monkeypatch.setattr(
        TextbookSearch, "advance", lambda search, steps: (granted.append(steps), advance(search, steps))
    )

    while not granted and check.verdict is CheckResult.UNKNOWN:
        check.advance()

    assert 0 < sum(granted) < 5_000


def test_the_textbook_search_waits_longer_if_it_is_far_behind():
    history = [append(n, f"{n} ", n, 20 - n) for n in range(8)]  # the textbook search tries their order last
    text = "".join(f"{n} " for n in reversed(range(8)))
    history += [get("reader", text, 100 + 2 * n, 101 + 2 * n) for n in range(500)]
    history += [*(append(n, "x" * n, 2_000, 2_001) for n in range(1, 13)), get("last", "y", 2_002, 2_003)]

    check = decided(STRINGS, history, turns=6)

    assert check.search.configurations - check.search.last_progress > 1_000
    assert check._textbook.steps < 5_000


@pytest.mark.slow
def test_states_without_a_hash_are_not_compared_with_all_earlier_ones():
    comparisons = itertools.count()
    model = Model(
        init=int,
        step=lambda state, asked, got: (True, state + 1),
        equal=lambda left, right: (next(comparisons), left == right)[1],
    )
    history = [Operation(0, "add", 2 * n, "ok", 2 * n + 1) for n in range(1_500)]

    assert check_operations(model, history) is CheckResult.OK
    assert next(comparisons) < 300 * len(history)


@pytest.mark.parametrize("model", [STRINGS, replace(STRINGS, equal=str.__eq__, hash=hash)], ids=["plain", "boxed"])
@pytest.mark.parametrize(("text", "result"), [("543210", CheckResult.OK), ("54321", CheckResult.ILLEGAL)])
def test_the_textbook_search_stays_exact_when_it_empties_its_memo(model, text, result, monkeypatch):
    monkeypatch.setattr(wing_gong_search, "_MEMO", 300)
    history = [*(append(n, str(n), 0, 1) for n in range(6)), get("reader", text, 2, 3)]
    search = TextbookSearch(Stepper(model, history))

    while search.verdict is CheckResult.UNKNOWN:
        search.advance(50)

    assert search.verdict is result


# -------------------------------------------------------------- evidence


@pytest.mark.slow
def test_the_culprit_of_a_long_history_is_named_even_if_only_the_textbook_search_has_reached_it(monkeypatch):
    monkeypatch.setattr(checker, "_REST_BUDGET", 500)
    history = [append(0, "a", 2 * n, 2 * n + 1) for n in range(2_100)]
    history.append(get(0, "b", 5_000, 5_001))

    result, info = check_operations_verbose(STRINGS, history)

    assert (result, info.culprit) == (CheckResult.ILLEGAL, (0, 2_100))
    assert info.partial_linearizations[0][0] == list(range(2_100))


def test_a_small_history_with_an_unknown_outcome_keeps_a_longest_order_for_each_operation():
    history = [append(n, str(n), 0, 1) for n in range(5)]
    history += [get("a", "01234", 2, 5), get("b", "43210", 2, 5), append("lost", "x", 6)]
    history += [get("later", "", 10 + 2 * n, 11 + 2 * n) for n in range(200)]

    result, info = check_operations_verbose(STRINGS, history)

    assert result is CheckResult.ILLEGAL
    assert {order[-1] for order in info.partial_linearizations[0]} == {5, 6}


def test_there_is_evidence_whenever_the_time_runs_out(monkeypatch):
    history = simulate("string", seed=1, operations=20, clients=3)
    results = set()
    for seconds in range(1, 200, 3):
        monkeypatch.setattr(time_limit, "monotonic", itertools.count().__next__)  # each step takes a second
        monkeypatch.setattr(time_limit, "_LEAST_GRACE_S", 1_000)

        result, info = check_operations_verbose(STRINGS, history, timeout=seconds)

        results.add(result)
        for order in info.partial_linearizations[0]:
            assert verify_linearization(STRINGS, history, order, partial=True)
    assert results == {CheckResult.UNKNOWN, CheckResult.OK}
