"""Separates the environment variables that tests have set from those of the user's shell.

A project's hosts get only the variables that tests have set. Comparing the environment with the shell's would miss
some, because a test may set a variable to the value that it already has in the shell.
"""

from __future__ import annotations

import functools
import os
from typing import Any

_INHERITED = "RAFTLAB_SET_VARIABLES"
"""An environment variable that tells a child process which variables its parent has set outside of tests.

The child cannot find that out by watching assignments. It inherits the values, so code such as `os.environ.setdefault`
does not assign them again.
"""
_TEST = "PYTEST_CURRENT_TEST"
_OF_TOOLS = ("COV_CORE_", "COVERAGE_", "PYTEST_", "PYTHON", "RAFTLAB_")

_shell = dict(os.environ)
_of_parent = frozenset(_shell.get(_INHERITED, "").split())
_lasting = set(_of_parent)
_of_tests: set[str] = set()


@functools.cache
def watch_variables() -> None:
    """Records each assignment to `os.environ` from now on."""
    put = os.putenv

    def putenv(key: Any, value: Any, /) -> None:
        put(key, value)
        name, test = os.fsdecode(key), os.environ.get(_TEST, "")
        if name == _TEST and os.fsdecode(value).endswith("(setup)"):
            _of_tests.clear()  # or a run would depend on the tests before it
        if name.startswith(_OF_TOOLS):
            return
        if _shell.get(name) == os.fsdecode(value) and (
            os.environ.get(name) != _shell[name] or test.endswith("(teardown)")
        ):
            _of_tests.discard(name)  # `monkeypatch` or `mock.patch.dict` restores it
            _lasting.difference_update({name} - _of_parent)
        elif test != _shell.get(_TEST, ""):
            _of_tests.add(name)
        else:
            _lasting.add(name)
            put(_INHERITED, " ".join(_lasting))

    os.putenv = putenv
    os.environ.update(set_by_tests())  # what other plugins have set already


def set_by_tests() -> dict[str, str]:
    """Returns the environment variables that this process has set, except those of Python, test tools and the lab."""
    assigned = _lasting | _of_tests
    found = sorted(item for item in os.environ.items() if item[0] in assigned or item[1] != _shell.get(item[0]))
    return {name: value for name, value in found if not name.startswith(_OF_TOOLS)}


def for_child() -> dict[str, str]:
    """Returns the environment for a child process that runs the same tests."""
    return {**os.environ, _INHERITED: " ".join(_lasting)}
