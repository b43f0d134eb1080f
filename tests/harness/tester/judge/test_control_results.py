"""The types that the result of a test's call may have."""

from __future__ import annotations

import pytest

from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault
from tester.judge.control_results import RESULT_TYPES, checked
from tests.harness.verdicts import assert_breaks


@pytest.mark.parametrize(
    ("call", "result"),
    [
        pytest.param("get_state", None, id="the host is down"),
        pytest.param("get_state", [3, 1], id="a list with a number as its flag"),
        pytest.param("submit", ("OK", {"any": "value"}), id="any value of a state machine"),
        pytest.param("a_call_of_its_own", 1.5, id="an undocumented call"),
    ],
)
def test_a_result_is_accepted_if_a_test_can_use_it(call, result):
    assert checked("0", call, result) is result


@pytest.mark.parametrize("result", [3, (3,), ("3", True), (1 << 64, True), (-1 << 64, True)])
def test_a_result_of_another_shape_or_a_huge_number_is_refused(result):
    with pytest.raises(CodeFault) as caught:
        checked("0", "get_state", result)
    assert_breaks(Verdict.of(caught.value), RESULT_TYPES, 0, call="get_state")
