"""Comparisons that show mistakes of omission, which no chain of assignments contains.

compare.py         the entry
restarts.py        a Raft's fields at a save, against those after a start from it
state_machines.py  a service's fields at a snapshot against those after its restore, and replicas at one index
stuck_work.py      the last step that stuck work has reached, and the thread that should take the next
differences.py     where two copies of a field differ
source_facts.py    what the source says about fields and threads
"""
