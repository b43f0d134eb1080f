"""A contradiction is one by the definition, and has no answer that it does not need."""

import random

import pytest

from tester.porcupine import (
    Operation,
    RegisterInput,
    RegisterOutput,
    check_operations_verbose,
    find_contradiction,
    register_model,
)
from tests.harness.tester.porcupine.brute_force import is_linearizable
from tests.harness.tester.porcupine.generated_histories import MODELS, scribble
from tests.harness.tester.porcupine.object_histories import OBJECTS, shaken


def only(model, operations, kept):
    return [
        each if index in kept else Operation(each.client_id, each.input, each.call_time)
        for index, each in enumerate(operations)
        if index in kept or not model.traits(each.input, each.output).observer
    ]


@pytest.mark.slow
@pytest.mark.parametrize("name", [*MODELS, *OBJECTS])
def test_the_named_answers_are_illegal_together_and_legal_without_any_of_them(name):
    count = 0
    for seed in range(100):
        model = (MODELS | OBJECTS)[name]()
        history = scribble(name, random.Random(seed), 6) if name in MODELS else shaken(name, seed)
        _, info = check_operations_verbose(model, history)

        found = find_contradiction(model, info, timeout=None)

        assert (found is None) == (info.culprit is None), seed
        if found is not None and not found.earlier:
            count += 1
            operations, named = info.partitions[found.partition], set(found.operations)
            assert not is_linearizable(model, only(model, operations, named)), seed
            assert all(is_linearizable(model, only(model, operations, named - {one})) for one in named), seed
    assert count > 10


def test_a_stale_read_is_shown_with_the_last_write_of_its_value_and_the_one_that_replaced_it():
    history = [Operation(0, RegisterInput("write", n % 5), 2 * n, RegisterOutput(), 2 * n + 1) for n in range(100)]
    history.append(Operation(1, RegisterInput("read"), 200, RegisterOutput(1), 201))

    found = find_contradiction(register_model(), check_operations_verbose(register_model(), history)[1], timeout=None)

    assert (found.operations, found.earlier) == ((96, 97, 100), 96)
    assert found.proofs == ("the register was set to 1", "the register was set to 2", "the register held 1")
