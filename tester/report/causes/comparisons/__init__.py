"""Comparisons that reveal omissions, such as a field that is never restored. A chain of assignments cannot show those.

compare.py         runs all comparisons
restarts.py        compares a Raft's fields at a save with its fields after a restart from that save
state_machines.py  compares a service's fields across a snapshot, and between replicas at the same index
stuck_work.py      finds where work got stuck, and the thread that should move it on
differences.py     finds where two copies of a field differ
source_facts.py    static analysis of fields and threads
"""
