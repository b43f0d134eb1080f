"""How long the nodes of a cluster wait for each other."""

from __future__ import annotations

from dataclasses import dataclass

LONGEST_SILENCE = 60.0
"""The upper bound, in seconds, on how long a peer may take to answer before its stream is closed."""

SHORTEST_DISK_TIMEOUT = 0.1


@dataclass(frozen=True)
class Timing:
    """Times in seconds. The defaults are for a network of one site.

    Attributes:
        heartbeat: the interval between a leader's messages to a follower when there is nothing to send.
        election: the bounds of the election timeout (§5.2).
        vote_retry: the wait before a peer that has not answered is asked again for its vote.
        silence: how long a peer may take to answer before its stream is closed and reopened. It doubles after each
            timeout in a row, up to `LONGEST_SILENCE`, because the request may be large and the link slow.
        disk_timeout: how long a file system call, or the commit of an entry, may take before the node counts as sick.
    """

    heartbeat: float = 0.05
    election: tuple[float, float] = (0.15, 0.30)
    vote_retry: float = 0.05
    silence: float = 1.0
    disk_timeout: float = 5.0

    @property
    def text(self) -> str:
        """The election timeout as text, such as "0.3-0.6". Nodes exchange it to check that their settings agree."""
        return f"{self.election[0]:g}-{self.election[1]:g}"

    def __post_init__(self) -> None:
        if not self.disk_timeout >= SHORTEST_DISK_TIMEOUT:  # nan, too
            raise ValueError(f"the disk timeout must be at least {SHORTEST_DISK_TIMEOUT} s, not {self.disk_timeout}")
        low, high = self.election
        if not 0 < self.heartbeat * 2 <= low < high:
            raise ValueError(
                f"two heartbeats of {self.heartbeat} s must fit into the shortest election timeout of {low} s, "
                f"and that must be less than the longest of {high} s"
            )
