"""The live screen that `tester scenario` and `kvraft scenario` share."""

import io
import re

import pytest
from rich.console import Console

from tester.load.load_statistics import LoadStatistics
from tester.load.plans import Step
from tester.load.recoveries import Happened
from tester.load.screen import Moment, Screen, ServerState
from tests.harness.verdicts import golden

KILL = Step(at=0, seconds=1, fault="kill", target="leader")


def moment(now: float, nodes: int = 3) -> Moment:
    """A run in which nothing is answered for half a second after each of the crashes at 2, 6, 10 and 14 s."""
    statistics, crashes = LoadStatistics(), [at for at in (2, 6, 10, 14) if at <= now]
    for due in (number / 100 for number in range(int(100 * now))):
        answered = max([due, *(crash + 0.5 for crash in crashes if crash <= due)]) + 0.02
        if answered <= now:
            statistics.count("OK", due, due, answered)
    roles = [(0.0, node, "leader" if node == 0 else "follower", 1) for node in range(nodes)]
    faults = []
    for number, at in enumerate(crashes):
        old, new = number % 2, (number + 1) % 2
        roles += (at, old, "down", 0), (at + 0.2, new, "candidate", 2), (at + 0.4, new, "leader", 2)
        roles.append((at + 1, old, "follower", 2))
        faults.append(Happened(KILL, [old], at, at, at + 1 if at + 1 <= now else 0, text=f"leader {old} crashes"))
    servers = [
        ServerState("leader", 5, 1234),
        ServerState("down", 4, 0),
        *[ServerState("follower", None, 7)] * (nodes - 2),
    ]
    return Moment(
        scenario="leader-churn",
        details="20 clients, seed 1",
        phase="running",
        seconds=20,
        now=now,
        counted_until=now,
        servers=servers,
        roles=roles,
        faults=faults,
        statistics=statistics,
        backlog=0,
    )


def drawn(shown: Moment) -> list[str]:
    console = Console(file=io.StringIO(), force_terminal=True, width=80, height=24, _environ={"TERM": "xterm"})
    with Screen(console) as screen:
        screen.show(shown)
        printed = console.file.getvalue()
    return [line.rstrip() for line in re.sub(r"\x1b\[[\d;?]*[a-zA-Z]|\r", "", printed).splitlines()]


@pytest.mark.parametrize("now", [0, 2.3, 14.8], ids=["at the start", "during an outage", "after it has scrolled"])
def test_the_screen(now):
    golden("\n".join(drawn(moment(now))))


@pytest.mark.parametrize("nodes", [3, 5, 7, 9])
def test_the_screen_fits_into_24_rows(nodes):
    rows = drawn(moment(14.8, nodes))

    assert len(rows) <= 24
    assert "6.0 s leader 1 crashes" in rows[-1], "the last row was cut off"


def test_without_a_terminal_each_event_is_printed_once():
    console = Console(file=io.StringIO())
    with Screen(console) as screen:
        for now in (1.0, 2.3, 2.6, 3.5, 4.0):
            screen.show(moment(now))

    golden(console.file.getvalue().rstrip())
