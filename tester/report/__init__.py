"""Explains a run: finds its causes, and shows them in the terminal, as a page, or as a trace.

A report starts from the *evidence*: the verdict, the journal, and a recording of the code from a second run.

    evidence --state/-----> each server's real role, term and log ------------+
             --subjects/--> the key, lock, shard or file that went wrong -----+
             --clues/-----> earlier events that look wrong -------------------+--causes/--> the calls and lines to show
                                                                                                |
    the terminal, the page <--drawings/-- the few events to draw <--story/----------------------+

`compose/` runs these steps, and `saved/` stores the result. Nothing here decides a verdict. If one step raises an
error, `omissions.py` leaves out its section, and the rest is printed.

The layers are, from the top: `saved`, `compose`, `drawings`, `story`, `causes`, `subjects`, `clues`, `case`, `state`,
and the other modules.

Within `tester`, this folder may import only the layers from `engine` down.
"""
