"""The settings of a scenario. Together with the seed and the code under test, they determine its run."""

from __future__ import annotations

from dataclasses import dataclass, fields

import msgspec

from labrpc.errors import UsageError
from tester.base.text import listed, shortened
from tester.load.plans import SCENARIOS, Step, make_plan

OFFERED = {
    "leader-churn": "The leader crashes again and again.",
    "rolling-restart": "Each server in turn crashes, and restarts soon afterwards.",
    "kill-minority": "As many servers as may fail crash at once, including the leader.",
    "partition-leader": "The leader is disconnected from the other servers, but clients can still reach it.",
    "flapping-links": "Links between the servers fail and come back in quick succession.",
    "unreliable": "The network loses and delays messages.",
    "slow-disk": "The saves of some servers take up to 0.2 s longer.",
    "snapshot-catch-up": "A follower stays away until it needs a snapshot.",
    "frozen-node": "A server is paused for several seconds, and then continues.",
}
"""The service's scenarios that need nothing but what the handouts ask for, each with a description."""

MOST_OPERATIONS = 100_000
"""The most operations of a run. The history and the judge keep about 3 kB for each."""

_SUBJECT_BY_PART = {
    "2B": "your Raft, with disconnections instead of crashes",
    "2C": "your Raft, without snapshots",
    "2D": "your Raft, with snapshots",
    "4A": "your store, without snapshots",
    "4B": "your store, with snapshots",
}

_LONGEST_BY_PART = {"2B": 600, "2C": 60, "2D": 600, "4A": 60, "4B": 600}
"""The most seconds of a run. A part that saves its log but takes no snapshots gets slower with every entry."""

_BOUNDS = {"rate": (0, 2000), "clients": (1, 50), "nodes": (3, 9), "network_ms": (0.1, 20), "disk_ms": (0, 20)}
"""With longer delays, a correct solution might miss the time limits that the handouts allow."""


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The options of `tester scenario` that change the run.

    Raises:
        UsageError: a value is out of its bounds, or the values do not fit together.
    """

    scenario: str
    part: str = "4B"
    seconds: int = 20
    rate: float = 100
    clients: int = 20
    nodes: int = 5
    network_ms: float = 5
    disk_ms: float = 1

    def __post_init__(self) -> None:
        if self.scenario not in OFFERED:
            problem = f"there is no scenario {self.scenario!r}" if self.scenario else "name a scenario"
            raise UsageError(f"{problem}; there are {listed(OFFERED)}")
        if self.part not in _LONGEST_BY_PART:
            raise UsageError(f"--part {self.part} has no scenarios; choose one of {', '.join(_LONGEST_BY_PART)}")
        for name, (least, most) in {"seconds": (1, _LONGEST_BY_PART[self.part]), **_BOUNDS}.items():
            if not least <= (value := getattr(self, name)) <= most:
                given = f"--{name.replace('_', '-')} {shortened(str(value).removesuffix('.0'), 20)}"
                in_part = f" in part {self.part}" if name == "seconds" else ""
                raise UsageError(f"{given} is out of range{in_part}; give {least:g} to {most:g}")
        if (operations := self.rate * self.seconds) > MOST_OPERATIONS:
            raise UsageError(
                f"--rate {self.rate:g} for {self.seconds} s makes {operations:,.0f} operations, but a run keeps at "
                f"most {MOST_OPERATIONS:,} in memory; lower --rate or --seconds"
            )

    @property
    def subject(self) -> str:
        """The part, and what runs in it."""
        return f"part {self.part} ({_SUBJECT_BY_PART[self.part]})"

    @property
    def has_store(self) -> bool:
        return self.part in ("4A", "4B")

    @property
    def has_snapshots(self) -> bool:
        return self.part in ("2D", "4B")

    @property
    def is_heavy(self) -> bool:
        """Whether the load or the delays are above the defaults."""
        return not self.rate or any(getattr(self, name) > getattr(Settings, name) for name in _BOUNDS)

    def plan(self, seed: int) -> list[Step]:
        """Draws the faults. Raises `UsageError` if the run is too short for one."""
        return make_plan(SCENARIOS[self.scenario], seed=seed, seconds=self.seconds, nodes=self.nodes, reads="log")

    def __str__(self) -> str:
        """Returns the scenario and all values that are not the default, as in `leader-churn,rate=50`."""
        changed = [field.name for field in fields(self)[1:] if getattr(self, field.name) != field.default]
        return ",".join([self.scenario, *(f"{name}={getattr(self, name)}".removesuffix(".0") for name in changed)])

    @classmethod
    def parse(cls, text: str) -> Settings:
        """Reads what `str` has written."""
        scenario, *pairs = text.split(",")
        value_by_name = dict(pair.partition("=")[::2] for pair in pairs)
        if unknown := value_by_name.keys() - vars(cls).keys():
            raise UsageError(f"a scenario has no setting {listed(sorted(unknown))}")
        try:
            return msgspec.convert({"scenario": scenario, **value_by_name}, cls, strict=False)
        except msgspec.ValidationError as error:
            raise UsageError(f"[{text}] are not the settings of a scenario: {error}") from None
