"""Lists all families of safe changes."""

from tests.safe_changes.of_raft import RAFT

FAMILIES = [RAFT]
