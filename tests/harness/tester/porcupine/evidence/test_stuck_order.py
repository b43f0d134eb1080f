"""An explanation names both sides of a contradiction, and suspects each result that may be the wrong one."""

from __future__ import annotations

import pytest

from tester.clusters.own.class_model import Asked, Told, class_model
from tester.porcupine import Model, Operation, check_operations_verbose
from tester.porcupine.evidence.explain import named_in, suspects_in


class Office:
    def __init__(self):
        self.last = 0
        self.notes = {}

    def take(self):
        self.last += 1
        return self.last

    def put(self, key):
        self.notes[key] = "new"

    def get(self, key):
        return self.notes.get(key, "old")


def call(client, request, result, start, end):
    method, *args = request.split()
    return Operation(client, Asked(method, tuple(args)), start, Told(result), end)


CASES = {
    "one ticket twice": (
        [call("a", "take", 1, 0, 1), call("b", "take", 1, 0, 9), call("c", "take", 2, 2, 3)],
        "ab",
        "ab",
    ),
    "the second ticket twice": (
        [call("a", "take", 2, 0, 2), call("b", "take", 2, 1, 3), call("c", "take", 3, 4, 5)],
        "ab",
        "ab",
    ),
    "the third ticket thrice": ([call(client, "take", 3, 0, 1) for client in "abc"], "abc", "abc"),
    "an old ticket again": (
        [call("a", "take", 1, 0, 1), call("b", "take", 2, 2, 3), call("c", "take", 1, 4, 5)],
        "ac",
        "c",
    ),
    "a lost put": (
        [call("a", "put x", None, 0, 1), call("b", "put y", None, 2, 3), call("c", "get x", "old", 4, 5)],
        "ac",
        "c",
    ),
    "new and then old": (
        [call("a", "put x", None, 0, 9), call("b", "get x", "new", 1, 2), call("c", "get x", "old", 3, 4)],
        "bc",
        "bc",
    ),
}


def clients_of(operations):
    return "".join(sorted(operation.client_id for operation in operations))


@pytest.mark.parametrize(("history", "named", "suspects"), CASES.values(), ids=CASES)
def test_an_explanation_has_both_sides_and_no_bystander(history, named, suspects):
    _, info = check_operations_verbose(class_model(Office), history)

    assert clients_of(named_in(info.explanation)) == named
    assert clients_of(suspects_in(info.explanation)) == suspects


def test_a_model_that_needs_every_result_still_gets_an_explanation():
    model = Model(init=int, step=lambda last, _, ticket: (ticket - 1 == last, ticket))

    _, info = check_operations_verbose(model, [Operation("a", "take", 0, 2, 2), Operation("b", "take", 1, 2, 3)])

    assert clients_of(suspects_in(info.explanation)) == "a"
