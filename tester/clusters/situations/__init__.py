"""Scripted situations, which set up the moments at which a condition of Figure 2, 7, 8 or 13 decides Raft's safety.

    @about(logs.figure_8)      the test has passed --> a new cluster --> the script, on a `Stage` --> the judge

Random faults seldom reach such a moment, and the next heartbeat often repairs the damage. A script therefore chooses
who acts, holds messages back, and silences the leader once the damage is done. It never makes up or reads a message.
"""
