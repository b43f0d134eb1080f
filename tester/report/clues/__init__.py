"""Finds in a failed run what no correct Raft or store does, and which the verdict need not name.

    Reading, Verdict --FailedRun--> exchanges, lives, applied indices --each finder--> Clues --first--> report

A verdict says which rule was broken. Often the cause is an earlier event that broke none. Clues are facts of the
journal, so they cannot accuse: they are told only when a run has failed already.
"""
