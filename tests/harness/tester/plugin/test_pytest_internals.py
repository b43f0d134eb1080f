"""The private interfaces of pytest still do what the lab needs."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from tester.plugin.pytest_internals import tear_down

CONFTEST = """
import pytest
from _pytest.debugging import pytestPDB
from tester.plugin.pytest_internals import *

def pytest_runtestloop(session):
    [item] = session.items
    with pytest.raises(KeyboardInterrupt):
        run_item(item)
    for number in (2, 3):
        call = run_item(item)[1]
        assert call.capstdout == f"run {number}\\n"
        item.ihook.pytest_runtest_logreport(report=call)
    mark_as_shown(call)
    assert item.module.notes == ["wide", "up", "down", "up", "down", "up", "down"]
    tear_down(item, None)
    assert item.module.notes[-1] == "ended"
    debugger = pytestPDB._init_pdb("runcall")
    session.config.pluginmanager.getplugin("capturemanager").resume_global_capture()
    suspend_capture(debugger)
    print("on the terminal", flush=True)
    assert session.config.pluginmanager.getplugin("capturemanager").read_global_capture().out == ""
    return True
"""

TESTS = """
import pytest
notes = []

@pytest.fixture(scope="session")
def wide():
    yield notes.append("wide")
    notes.append("ended")

@pytest.fixture
def narrow(wide):
    yield notes.append("up")
    notes.append("down")

def test_it(narrow):
    print("run", notes.count("up"))
    raise AssertionError if "down" in notes else KeyboardInterrupt
"""


@pytest.mark.slow
def test_an_item_runs_again_with_new_fixtures_and_only_its_own_output(pytester):
    pytester.makeconftest(CONFTEST)
    pytester.makepyfile(TESTS)
    result = pytester.runpytest_subprocess()
    assert result.ret == pytest.ExitCode.TESTS_FAILED
    assert [line for line in result.outlines if line.startswith("run ")] == ["run 2"]


def test_a_missing_interface_is_an_error_that_names_the_version():
    with pytest.raises(pytest.UsageError, match=pytest.__version__):
        tear_down(SimpleNamespace(session=object()), None)
