"""Delays in the reference's Raft, for the families of the services that run on it."""

from __future__ import annotations

from tests.safe_changes.family import Family, Place

__all__ = ["add_slow_rafts"]


def add_slow_rafts(family: Family) -> None:
    family.places["raft_constants"] = Place("raft/raft.py", "class Role(")
    family.add_delay("raft-has-slow-heartbeats", raft_constants="HEARTBEAT_INTERVAL, ELECTION_TIMEOUT = 0.5, (1, 2)")
    family.add_delay("raft-has-long-timeouts", raft_constants="RPC_TIMEOUT, ELECTION_TIMEOUT = 1.0, (1.5, 2.4)")
