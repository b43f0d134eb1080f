"""Modules that have moved can still be imported by their released paths."""

import importlib
import subprocess
import sys

import pytest

from tester.base.old_paths import MOVED


@pytest.mark.parametrize("old", MOVED)
def test_an_old_path_has_the_public_names_of_the_new_one(old):
    new = importlib.import_module(MOVED[old])
    alias = importlib.import_module(old)
    assert all(getattr(alias, name) is getattr(new, name) for name in getattr(new, "__all__", ()))


@pytest.mark.slow
def test_a_module_is_loaded_once_in_whichever_way_a_program_names_it():
    program = """
import labrpc, tester
import tester.storm.draws, labrpc.code.stdlib.files
from tester.storm import Storm, adversary
from tester.run import Run
from labrpc import journal
assert tester.storm.draws is tester.clusters.storm.draws and Storm is adversary.Storm
assert labrpc.code.stdlib.files is labrpc.hosts.code.stdlib.files and journal is labrpc.wire.journal
assert labrpc.network is labrpc.simulation.network and tester.cluster.Run is Run
assert not hasattr(labrpc, "nothing") and not hasattr(tester, "nothing")
import tester.storm.nothing
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert done.stderr.endswith("No module named 'tester.storm.nothing'\n"), done.stderr
