"""A test file that leaves the interpreter changed gets the error, and the files after it do not."""

import pytest

from labrpc.virtual import interpreter_state
from tests.harness import leaks


@pytest.mark.slow
@pytest.mark.parametrize("is_closed", [True, False], ids=["closed", "left open"])
def test_the_file_that_leaves_a_run_open_is_named(pytester, is_closed):
    pytester.makepyfile(
        test_first=f"""
        from labrpc.virtual import interpreter_state

        def test_run():
            interpreter_state.enter()
            if {is_closed}:
                interpreter_state.leave()
        """,
        test_second="def test_nothing(): pass",
    )
    result = pytester.inline_run("-pno:raftlab", "-pno:hypothesispytest", plugins=[leaks])
    if not is_closed:
        interpreter_state.leave()
    failures = [(report.fspath, "open runs" in report.longreprtext) for report in result.getfailures()]
    assert failures == ([] if is_closed else [("test_first.py", True)])
