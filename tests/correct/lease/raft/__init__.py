"""A correct Raft whose leader holds a lease."""

from raft.messages import ApplyMsg
from raft.raft import Raft

__all__ = ["ApplyMsg", "Raft"]
