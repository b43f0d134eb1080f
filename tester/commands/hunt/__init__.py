"""`tester hunt`: spends CPU time on the runs that are most likely to fail.

    command --pytest--> plugin --> Hunt <--results-- runs, in one process or several
                                    |                   ^
                                    +--- a strategy ----+ trials

A strategy chooses the next run: the module `seeds` tries new seeds, and `placements` enumerates faults. The module
`trials` executes one run. `suspects` collects warnings, and adds "aimed" runs, which try to turn a warning into a
failure. `races` does the same for data races, and chooses the runs that use the race detector.

In parts 2A to 2D, a hunt first spends a tenth of its time on dialogues; see `tester.commands.dialogues`.

This folder may import the rest of `tester.commands`, and the layers below that package.
"""
