"""Searches a failed run for wrong behaviour that may explain the verdict.

    RunTrace, Verdict --JudgedRun--> exchanges, incarnations, applied indices --each finder--> Clues --first--> report

A verdict says which rule was broken. A clue adds facts from the journal, and may cite a rule of the paper. A clue never
names a cause or asks a question, because different mistakes can produce the same events. For example, a message that
has arrived may still be waiting for a lock. Clues are shown only for a failed run.
"""
