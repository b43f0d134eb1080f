"""Compiles the code under test once for a whole run, for both virtual and real hosts.

    the solution's files --outline.py--> AST passes --bundle.py--> one bundle, which each host executes at its boot

Start with `bundle.py`, and with `instrument.py`, the pass that inserts the preemption points. `output_only.py` finds
the statements that only print, and so take no virtual time. The other passes add calls for coverage, for the race
detector, for recordings, for statements without effect, for tests of identity, and for watching the variables of the
Raft paper's Figure 2.

Within `labrpc`, this folder may import only the layers from `machine` down.
"""
