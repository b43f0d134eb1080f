"""The kill matrix: which graded tests catch which mutants, under how many seeds, and how soon.

    tests/mutants --> worker processes run tests × seeds --> .raftlab/mutants/runs.jsonl, one line for each run
                                                                 |
                    table, JSON, benchmarks/mutant_list.md <-----+

A mutant is a correct solution (the reference, or a design in tests/correct) with one deliberate mistake. It belongs to
one part of the lab, and counts as caught if a test of that part fails under some seed. Results are cached under a hash
of the code, so an interrupted command can resume.

The tool `false_alarms` uses the same workers to run the tests on correct solutions, where no test may fail.
"""
