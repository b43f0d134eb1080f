"""Comparisons that reveal omissions, such as a field that is never restored. A chain of assignments cannot show those.

compare.py         runs all comparisons
restarts.py        compares a Raft's fields at a save with its fields after a restart from that save
state_machines.py  compares a service's fields before a snapshot and after its restore, and replicas at one index
stuck_work.py      finds the last step that stuck work has reached, and the thread that should take the next step
differences.py     finds where two copies of a field differ
source_facts.py    static analysis of fields and threads
"""
