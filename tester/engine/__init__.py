"""Runs tests for pytest, gradings, hunts and shrinking.

    RunSpec --execute--> Attempt, with its Run and its Status --> Result, which can be sent and stored

Start with `attempt.py`. `graded.py` lists the graded tests, and `pool.py` runs many at once. `shrinking/` reduces a
failing run, and `plays/` drives a cluster by single steps.

Within `tester`, this folder may import only the layers from `testing` down.
"""
