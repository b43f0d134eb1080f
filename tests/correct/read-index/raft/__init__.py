"""A correct Raft whose leader confirms reads with heartbeats."""

from raft.messages import ApplyMsg
from raft.raft import Raft

__all__ = ["ApplyMsg", "Raft"]
