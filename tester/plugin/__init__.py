"""The pytest plugin: seeds, runs, modes, and the report of a failing run.

    pytest -m 2A                                  one run of each test of part 2A, under a fresh seed
    pytest -m 2A --runs 100                       100 seeds, on all cores
    pytest 'tests/…::test_re_election' --seed 7   that run again, event for event
    pytest -m 2A --servers processes              each server in a process of its own: the same runs
    pytest -m 2A --clock real                     on real threads and real time: no two runs are the same
    pytest -m 2A --runs 100 --shrink              reduces a failing run to the few faults and decisions that it needs

Run k (from 0) of a test has seed S + k, where S is --seed. Test ids carry the run's number, never the seed, so that
editors and xdist collect the same ids each time.

The hooks are in `session`, `fixtures` and `running`. Commands such as `tester hunt` add plugins of their own, which are
in `tester.commands`.

Within `tester`, this folder may import only the layers from `course` down.
"""

import pytest

from raftlab.skip_handed_in import SkipHandedIn
from tester.plugin import fixtures, running, session
from tester.plugin.conclusion import LabWarning
from tester.plugin.fixtures import MAKE_RUN, run_of

__all__ = ["MAKE_RUN", "LabWarning", "run_of"]


def pytest_addhooks(pluginmanager: pytest.PytestPluginManager) -> None:
    """Registers the modules that have hooks. pytest calls this as soon as it has loaded the package."""
    for module in (session, fixtures, running):
        pluginmanager.register(module)
    SkipHandedIn.register(pluginmanager)
