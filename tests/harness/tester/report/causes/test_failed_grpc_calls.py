"""A report names a failed gRPC call only if a thread has died of such a call."""

import pytest

from labrpc.base.code_rules import THREADS_SURVIVE
from labrpc.base.verdict import ERROR
from labrpc.wire.grpc_frames import NOTE_TAG
from tester.report.causes.comparisons.failed_grpc_calls import failed_grpc_call
from tester.trace.run_elements import Note, RunTrace


@pytest.mark.parametrize(
    ("rule", "host", "error", "is_named"),
    [
        pytest.param(THREADS_SURVIVE, 0, "_InactiveRpcError", True, id="died of the call"),
        pytest.param(THREADS_SURVIVE, 0, "KeyError", False, id="another exception"),
        pytest.param(THREADS_SURVIVE, 1, "_InactiveRpcError", False, id="another host"),
        pytest.param(ERROR, 0, "_InactiveRpcError", False, id="another rule"),
    ],
)
def test_a_failed_call_explains_only_a_thread_that_has_died_of_it(rule, host, error, is_named):
    trace = RunTrace(notes=[Note(0, "0", "annotate", "Buy() fails with UNAVAILABLE", NOTE_TAG)])

    finding = failed_grpc_call(trace, rule.broken("", host, type=error))

    assert (finding is not None) == is_named
