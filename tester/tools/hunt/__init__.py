"""`tester hunt`: spends CPU time on the runs that are most likely to fail.

    command --pytest--> tester.plugin.hunt --> Hunt <--results-- runs, in one process or several
                                                 |                   ^
                                                 +--- a strategy ----+ trials

A strategy chooses the next run: `seeds` tries new seeds, and `placements` enumerates faults. `trials` executes one run.
`suspects` collects warnings, and aims further runs at them to provoke a failure. `races` does the same for data races,
and chooses the runs that use the race detector.
"""
