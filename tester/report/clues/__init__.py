"""Searches a failed run for wrong behaviour that may explain the verdict.

    Case --> the finders that explain its rule --> Clues --Relevance--> first of each --> report

A verdict says which rule was broken. A clue adds facts from the journal, and may cite a rule of the paper. A clue never
names a cause or asks a question, because different mistakes can produce the same events. For example, a message that
has arrived may still be waiting for a lock. So a clue says what a server sent or was told, and not what it knew.

Clues are shown only for a failed run. A solution may have several mistakes and harmless oddities, so the verdict
chooses among them; see relevance.py.

Within `tester.report`, this folder may import only the layers from `case` down.
"""
