"""Runs tests for pytest, gradings, hunts and shrinking.

    RunSpec --execute--> Attempt, with its Run and its Status --> Result, which can be sent and stored

graded.py lists the graded tests, and pool.py runs many at once.
"""
