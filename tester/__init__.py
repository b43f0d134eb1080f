"""The tester: clusters to test on, the judge, timelines, and the pytest plugin that ties them to a seed.

    plugin/, grade/, play/, replay/, …     pytest and the commands
    failures/, clues/, timeline/           what reports a run
    attempts/                              one test, one seed, one result
    cluster.py, *_cluster.py, run.py       what a test controls; the code under test runs on labrpc's hosts
    judge/                                 the rules
    trace/                                 the journal, read once

A layer imports only those below it. The tester never imports the code under test: it knows only the journal.
"""

from tester.old_paths import install as _install_old_paths

_install_old_paths()
