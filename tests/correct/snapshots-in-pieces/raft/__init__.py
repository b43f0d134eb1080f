"""A correct Raft that sends snapshots in pieces."""

from raft.messages import ApplyMsg
from raft.raft import Raft

__all__ = ["ApplyMsg", "Raft"]
