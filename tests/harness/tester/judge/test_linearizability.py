"""Which histories the judge refutes."""

from __future__ import annotations

import pytest

from tester.judge.linearizability import refutation_of
from tester.porcupine import KvInput, KvOutput, Operation, kv_model


@pytest.mark.parametrize(("value", "is_refuted"), [("v", False), ("w", True)])
def test_a_history_that_fits_the_model_is_not_refuted(value, is_refuted):
    put = Operation(
        client_id="c0", input=KvInput("put", "k", "v", 0), output=KvOutput("OK"), call_time=1, return_time=2
    )
    get = Operation(
        client_id="c1", input=KvInput("get", "k"), output=KvOutput("OK", value, 1), call_time=3, return_time=4
    )
    assert (refutation_of(kv_model(), [put, get]) is not None) == is_refuted
