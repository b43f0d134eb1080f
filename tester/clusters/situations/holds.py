"""Holds a thread of server 0 at each place in turn, while a script changes the server's state.

    for hold in each_place(stage):
        with hold.catching():
            …                   a thread reaches a place that no earlier round has tried, and waits there
        …                       the state changes
        hold.release()          the thread goes on with what it has read before

A place is a point just before a thread takes a lock, or just after it has released one. The host finds the places
while the code runs, so the scripts do not depend on the names of the solution's functions. The host also
remembers them, so a script whose round has gone wrong can begin again, and then tries the remaining places.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator

from labrpc.virtual.held_threads import SINGLE_THREAD
from labrpc.wire.journal import Annotated
from tester.clusters.situations.stage import NotReached, Stage

_MOST_PLACES = 24
"""A script is repeated for at most this many places."""

_UNTIL_RELEASED = 60.0


class Hold:
    """One round of a script, in which the threads at one place are held."""

    def __init__(self, stage: Stage, package: str, seconds: float, *, is_single: bool) -> None:
        self._coordinator, self._judge = stage.cluster.coordinator, stage.cluster.rafts[0]
        self._stage, self._package, self._seconds = stage, package, seconds
        self._choice = SINGLE_THREAD if is_single else 0
        self._is_catching = False
        self.has_caught = False
        self._coordinator.journal.subscribe(self._on_note, [Annotated])

    def _on_note(self, note: Annotated) -> None:
        if self._is_catching and note.tag == "stall" and not self.has_caught:
            self.has_caught = True
            self._stage.tried_places += 1

    @contextlib.contextmanager
    def catching(self) -> Iterator[None]:
        """Holds the first thread that reaches a new place during the block."""
        self._is_catching = True
        self._coordinator.disturb("0", "hold", self._seconds, self._choice, package=self._package)
        try:
            yield
        finally:
            self._is_catching = False
        if not self.has_caught:
            self._coordinator.disturb("0", "hold", 0)

    def release(self) -> None:
        """Lets the held threads go on. What they save is probed, because it may be outdated."""
        if self.has_caught:
            self._judge.probe_next_saves("0")
            self._coordinator.disturb("0", "hold", 0)


def each_place(
    stage: Stage, *, package: str = "", seconds: float = _UNTIL_RELEASED, is_single: bool = False
) -> Iterator[Hold]:
    """Yields one hold for each round, until a round finds no new place. Server 0 must not restart in between.

    Args:
        package: limits the holds to the threads that run code of this package. Every thread that reaches the place is
            then held, even if it runs a call of the test.
        seconds: how long a thread waits if it is not released.
        is_single: whether only the first thread at a place is held. The start of a thread is then a place too.
    """
    if stage.cluster.coordinator.clock.is_real:
        raise NotReached("a thread is paused, which needs the virtual clock")
    while stage.tried_places < _MOST_PLACES:
        hold = Hold(stage, package, seconds, is_single=is_single)
        yield hold
        if not hold.has_caught:
            return
    stage.aim("every place is tried", False)


def play_all_rounds(stage: Stage, script: Callable[[Stage], None]) -> None:
    """Plays `script`. If a step is not reached, begins the script again for as long as that finds new places.

    Raises:
        NotReached: a step was not reached, and the script has held no thread since it last began.
    """
    while True:
        earlier_places = stage.tried_places
        try:
            return script(stage)
        except NotReached as missed:
            if stage.tried_places == earlier_places:
                raise
            stage.aim(str(missed), False)
            stage.cluster.coordinator.disturb("0", "hold", 0)
