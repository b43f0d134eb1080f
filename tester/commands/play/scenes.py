"""Stories for a lecture. They work on any correct Raft: timers are slowed down, and fire only where a scene says so.

Some Raft implementations append a no-op entry when elected. Their logs are then longer than in the paper's figures.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from tester.commands.play.saved_test import Step, step


class Scene(NamedTuple):
    """A prepared story: its steps, and the arguments for `new_story`. Playback pauses at each `say` step."""

    title: str
    servers: int
    steps: Sequence[Step]
    snapshots: int = 0


def _say(caption: str) -> Step:
    return step("say", caption)


def _beats(leader: int, times: int = 2) -> Iterator[Step]:
    """Yields steps that make `leader` send `times` heartbeats, with a short wait before and after each.

    That lets the followers catch up, even if the leader sends entries only with its heartbeats.
    """
    for _ in range(times):
        yield from (step("wait", 0.03), step("fire_timer", leader))
    yield step("wait", 0.03)


def _submit(leader: int, commands: str, beats: int = 2) -> Iterator[Step]:
    yield from (step("submit", leader, command) for command in commands)
    yield from _beats(leader, beats)


def _alone(leader: int, commands: str) -> Iterator[Step]:
    """Yields steps in which `leader` is cut off, accepts commands that reach nobody, and crashes."""
    yield step("partition", [leader])
    yield from _submit(leader, commands, 1)
    yield from (step("crash", leader), step("wait", 0.03), step("heal"))


def _restart(*servers: int) -> Iterator[Step]:
    yield from (step("restart", server) for server in servers)
    yield step("wait", 0.01)


_BEGIN = step("slow_timers"), step("wait", 0.01)

_SPLIT_VOTE = (
    *_BEGIN,
    _say("Three followers wait for a leader. Next, all their election timers fire at the same moment."),
    *(step("fire_timer", server) for server in range(3)),
    step("wait", 0.06),
    _say("Each has voted for itself, so each refuses the others. Nobody has a majority, and this term has no leader."),
    step("wait", 0.05),
    step("elect", 1),
    *_beats(1, 1),
    _say("Timeouts are random, so one server times out first in the next term: server 1 has won (§5.2)."),
)

_FIGURE_7 = (
    *_BEGIN,
    _say("Figure 7: leaders that crash leave very different logs behind. Server 0 is the leader of term 1."),
    step("elect", 0),
    *_submit(0, "abc"),
    _say("All have three entries. Next, server 6 is the leader of terms 2 and 3, and is disconnected each time."),
    step("elect", 6),
    *_alone(6, "def"),
    *_restart(6),
    step("elect", 6),
    *_alone(6, "ghijk"),
    _say("Nobody else has server 6's entries. Next come the leaders of terms 4 to 7, with more crashes."),
    step("elect", 5),
    *_submit(5, "l"),
    step("crash", 2),
    *_submit(5, "m"),
    *_alone(5, "no"),
    step("elect", 1),
    *_submit(1, "pq"),
    step("elect", 3),
    *_submit(3, "rs"),
    step("partition", [0, 3, 4]),
    *_submit(3, "t"),
    *_alone(3, "u"),
    *_restart(2, 3),
    step("elect", 4),
    *_alone(4, "vw"),
    *_restart(4, 5, 6),
    step("elect", 0),
    _say("This is Figure 7, with server 0 as the new leader. Followers lack entries, have extra ones, or both."),
    *_submit(0, "x", 14),
    _say("The leader has gone back to where each log agrees with its own, and has overwritten the rest (§5.3)."),
)

_FIGURE_8 = (
    *_BEGIN,
    _say("Figure 8: why a leader must not commit an older term's entry by counting its replicas."),
    step("elect", 1),
    *_submit(1, "a"),
    step("elect", 0),
    step("partition", [0, 1]),
    *_submit(0, "b"),
    _say("(a) Server 0 is the leader of term 2. Its entry has reached only server 1."),
    step("crash", 0),
    step("elect", 4),
    *_alone(4, "c"),
    _say("(b) Server 0 has crashed. Server 4 has won term 3, has appended another entry, and has crashed too."),
    *_restart(0),
    step("partition", [0, 1, 2]),
    step("elect", 0),
    *_beats(0, 5),
    _say(
        "(c) Server 0 is the leader of term 4. A majority has the entry of term 2. It is not committed until an entry "
        "of term 4 is."
    ),
    step("crash", 0),
    step("wait", 0.03),
    step("heal"),
    *_restart(4),
    step("elect", 4),
    *_beats(4, 5),
    _say(
        "(d) Server 4 can win and overwrite the entry of term 2, unless (e) a majority has an entry of term 4 too "
        "(§5.4.2)."
    ),
)

_SNAPSHOT = (
    *_BEGIN,
    _say("A snapshot for a lagging follower. The service takes a snapshot every five entries."),
    step("elect", 0),
    *_submit(0, "ab"),
    _say("All have the same log. Next, server 2 crashes, and the others go on."),
    step("crash", 2),
    *_submit(0, "cdefghijk", 4),
    _say("The grey entries are in a snapshot. The leader has discarded what server 2 needs next."),
    *_restart(2),
    *_beats(0, 6),
    _say("The leader has sent its snapshot, and then the entries that follow it (§7)."),
)

SCENES = {
    "split-vote": Scene("A split vote", 3, _SPLIT_VOTE),
    "figure-7": Scene("Figure 7: repairing logs", 7, _FIGURE_7),
    "figure-8": Scene("Figure 8: an old entry on a majority", 5, _FIGURE_8),
    "snapshot": Scene("A snapshot for a lagging follower", 3, _SNAPSHOT, snapshots=5),
}
