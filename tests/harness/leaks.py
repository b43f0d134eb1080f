"""A pytest plugin that reports an error for a test file that leaves the interpreter changed.

Such a file would break other tests, but only when they happen to run later in the same worker.
"""

import gc
import os
import sys
from collections.abc import Generator

import pytest

from labrpc.virtual import interpreter_state
from tester.base.course_parts import active_course

_BEFORE = pytest.StashKey[dict[str, object]]()


def _state() -> dict[str, object]:
    return {
        "the number of open runs": interpreter_state._Before.runs,
        "gc.isenabled()": gc.isenabled(),
        "the recursion limit": sys.getrecursionlimit(),
        "the switch interval": sys.getswitchinterval(),
        "the working directory": os.getcwd(),
        "the active course": active_course(),
    }


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item, nextitem: pytest.Item | None) -> Generator[None, object, object]:
    """A fixture could not do this, because the lab's plugin switches off garbage collection around the fixtures."""
    before = item.config.stash.setdefault(_BEFORE, _state())
    result = yield
    if nextitem is None or nextitem.path != item.path:  # until then, a module's fixture may keep a run open
        del item.config.stash[_BEFORE]
        if changes := [f"{name} from {before[name]} to {now}" for name, now in _state().items() if now != before[name]]:
            text = f"a test in this file changed {', '.join(changes)}; undo that when the test ends"
            report = pytest.TestReport(item.nodeid, item.location, {}, "failed", text, "teardown")
            item.ihook.pytest_runtest_logreport(report=report)
    return result
