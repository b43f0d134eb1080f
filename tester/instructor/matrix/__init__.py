"""The kill matrix: which graded tests catch which mutants, under how many seeds, and how soon.

    tests/mutants --plant--> worker processes: tests × seeds --a line a run--> .raftlab/mutants/runs.jsonl
                                                                                 |
                                              table, JSON, docs/mutants.md <-----+

A mutant counts as caught if a test of its own part fails under one of the seeds. Results are stored with a hash of
the code, so a command that was interrupted can resume.

`false_alarms.py` looks for false positives in the same way: it runs the tests on correct solutions, and none may fail.
`tune_runs.py` derives from the mutants how many runs of each test a grading needs.
"""
