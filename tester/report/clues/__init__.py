"""Searches a failed run for wrong behaviour that may explain the verdict.

    Reading, Verdict --JudgedRun--> exchanges, incarnations, applied indices --each finder--> Clues --first--> report

A verdict says which rule was broken. A clue adds facts from the journal, and may cite the rule that they bear on. It
names no cause and asks no question, because other mistakes can leave the same events. For example, a message that has
arrived may still wait for a lock. Clues are shown only for a failed run.
"""
