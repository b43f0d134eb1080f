"""`tester hunt`: spends CPU time on the runs that are most likely to fail.

    command --pytest--> tester.plugin.hunt --> Hunt <--results-- runs, in one process or several
                                                 |                   ^
                                                 +--- a strategy ----+ trials

A strategy says which run comes next: `seeds` draws new ones, `placements` enumerates faults. `trials` makes one run.
`suspects` collects warnings, and aims further runs at them. `races` does so for races, and `race_checks` chooses the
runs that look for these.
"""
