"""A run's network profile, fixed before the first message: which links are slow, and how much is lost.

    Climate (who is slow, how much is lost) --> Network --> each message's fate, drawn

In the default profile all links are the same, and an unreliable network has the same figures as in the Go
labs, so that their timing advice to students carries over.
"""

from __future__ import annotations

from dataclasses import dataclass

from labrpc.errors import UsageError

MS = 1_000_000

SLOW = ("", "host", "link", "way")
"""The choices for which links are slow:

""      none
"host"  all links of one of the servers 0 to 2
"link"  one direction between two of the servers 0 to 2
"way"   every direction from a server to a server with a higher number
"""


@dataclass(frozen=True)
class Climate:
    """A network profile.

    Attributes:
        spread_ns: the largest delay that is added to each message's base latency. The delay is drawn uniformly.
        slow: which links are slow; one of `SLOW`.
        slow_ns: the largest delay that a slow link adds to a message. The delay is drawn uniformly.
        late_per_thousand, late_ns: how many of 1000 messages are late, and by how much at most.
        lost_per_thousand: how many of 1000 requests, and of 1000 replies, an unreliable network loses.
        delay_ns: an unreliable network delays each message by a random time below this bound.
        duplicated_per_thousand: how many of 1000 messages between servers arrive twice. A clerk's messages never do:
            the second copy of a put could be refused, and that refusal could reach the clerk first.
        is_steady: whether each link has a fixed latency and a fixed time until a call fails. Otherwise both are drawn
            for each message.
    """

    spread_ns: int = 0
    slow: str = ""
    slow_ns: int = 0
    late_per_thousand: int = 0
    late_ns: int = 0
    lost_per_thousand: int = 100
    delay_ns: int = 26 * MS
    duplicated_per_thousand: int = 0
    is_steady: bool = False

    def __post_init__(self) -> None:
        if self.slow not in SLOW:
            raise UsageError(f"slow {self.slow!r} is not one of {', '.join(map(repr, SLOW))}")
        for name in ("late_per_thousand", "lost_per_thousand", "duplicated_per_thousand"):
            if not 0 <= getattr(self, name) <= 1000:
                raise UsageError(f"{name} {getattr(self, name)} is not in 0..1000")
        for name in ("spread_ns", "slow_ns", "late_ns"):
            if getattr(self, name) < 0:
                raise UsageError(f"{name} {getattr(self, name)} must be 0 or more")
        if self.delay_ns < 1:
            raise UsageError(f"delay_ns {self.delay_ns} must be 1 or more")
