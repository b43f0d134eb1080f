"""The tester: clusters to test on, the judge, timelines, and the pytest plugin that ties them to a seed.

    plugin/, grade/, play/, replay/, …     pytest and the commands
    failures/, clues/, timeline/           what reports a run
    attempts/                              one test, one seed, one result
    cluster.py, *_cluster.py, run.py       what a test controls; the code under test runs on labrpc's hosts
    judge/                                 the rules
    trace/                                 the journal, read once

A layer imports only those below it. The tester never imports the code under test: it knows only the journal.
"""

import os

import raftlab
from tester.base.old_paths import install as _install_old_paths

_install_old_paths()

# An older installation may have started this tree's tester. Its `raftlab` lacks modules that the tree's has.
raftlab.__path__[:] = dict.fromkeys([*raftlab.__path__, os.path.join(os.path.dirname(__path__[0]), "raftlab")])
