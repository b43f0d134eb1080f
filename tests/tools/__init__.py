"""The maintainers' tools. They run in a clone of the repository, and no package contains them.

    python -m tests.tools.mutants        make mutants        which graded tests catch which deliberate bugs
    python -m tests.tools.false_alarms   make false-alarms   whether a graded test fails a correct solution
    python -m tests.tools.gallery        make gallery        the pages of docs/gallery

`matrix/` makes and caches the runs of the first two. Their own tests are in tests/harness/tools.
"""
