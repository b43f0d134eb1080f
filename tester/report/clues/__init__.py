"""Searches a failed run for wrong behaviour that may explain the verdict.

    Reading, Verdict --JudgedRun--> exchanges, incarnations, applied indices --each finder--> Clues --first--> report

A verdict says which rule was broken. Often the cause is an earlier event that broke none. Clues are facts of the
journal, so they cannot accuse: they are told only when a run has failed already.
"""
