"""Ordinary classes as models for the checker."""

from __future__ import annotations

from collections import OrderedDict, defaultdict, deque

import pytest

from tester.clusters.own.class_model import Asked, Told, class_model
from tester.porcupine import CheckResult, Operation, check_operations


class Cell:
    __slots__ = ("owner",)


class Table:
    def __init__(self):
        self.entries = {}
        self.cell = Cell()
        self.cell.owner = self
        self.others = deque([1.5]), {1, 2}, defaultdict(list), OrderedDict(a=[])

    def put(self, key):
        self.entries[key] = 1

    def get(self, key):
        return self.entries[key]

    def keys(self):
        return list(self.entries)


def is_legal(*operations, key=None) -> bool:
    history = [
        Operation(client, Asked(method, args), called, Told(result), called + 1)
        for client, (called, method, args, result) in enumerate(operations)
    ]
    return check_operations(class_model(Table, key), history) is CheckResult.OK


@pytest.mark.parametrize(("keys", "legal"), [("ab", True), ("ba", True), ("a", False)])
def test_the_order_of_a_dict_is_a_part_of_the_state(keys, legal):
    assert is_legal((0, "put", ("a",), None), (0, "put", ("b",), None), (2, "keys", (), list(keys))) is legal


@pytest.mark.parametrize("key", [None, lambda method, key: key])
@pytest.mark.parametrize(("put_at", "legal"), [(0.5, True), (2, False)])
def test_a_lookup_that_fails_is_impossible_in_that_state(put_at, legal, key):
    assert is_legal((0, "get", ("a",), 1), (put_at, "put", ("a",), None), key=key) is legal
