"""Random thread priorities: probabilistic concurrency testing (PCT) on virtual time.

After Burckhardt, Kothari, Musuvathi and Nagarakatte, A Randomized Scheduler with Probabilistic Guarantees of Finding
Bugs (ASPLOS 2010). Each thread gets a random priority when it is spawned, and the ready thread with the highest
priority runs. A run has k preemption points. At d - 1 of them, drawn beforehand, the running thread gets the lowest
priority. A bug that needs d scheduling decisions in the right order then shows with probability 1 / (n k^(d-1)) or
better, where n is the number of threads.

Deviations from the paper:

- At a change point the thread also stalls for a drawn time. A server's threads are mostly idle, so without the stall a
  thread of the lowest priority would go on at once, and nothing would overtake it. Stalls take at most a fifth of a
  host's time and 50 ms in one burst, so a correct Raft still sends its heartbeats in time.
- The length of a run is unknown beforehand: it ends when the test does. So a host's life is divided into stretches of
  k steps, each with d - 1 change points.
- A thread gets the lowest priority when it yields, and when it uses up a quantum (1 ms of CPU time). Otherwise a
  busy-wait would starve the other threads.
- If a message or a timer wakes a thread, that thread waits until the running one blocks, stalls or uses up its quantum.
  The running thread is preempted only by a thread that it has woken itself, at its next preemption point.
- A lock goes to the thread that has waited longest, whatever its priority.

So the bound holds only within one stretch of one host, and n counts the threads that are active in that stretch. It
takes the arrival times of messages as given, and assumes that the drawn stall is long enough for the bug. It does not
cover a bug that spans several hosts or several stretches.
"""

from __future__ import annotations

import itertools
from collections.abc import Sequence

from labrpc.base.random_streams import Streams
from labrpc.machine.green_thread import GreenThread

_PRIORITIES = 1 << 30


class Priorities:
    """The priorities of one host's threads, and the preemption points at which they change.

    Args:
        streams: the host's random streams. Those named `stall/…` are used.
        stretch_steps: k, the number of preemption points in a stretch.
        changes: d - 1, the number of change points in a stretch; at least 1.
    """

    def __init__(self, streams: Streams, stretch_steps: int, changes: int) -> None:
        self._priority = streams.stream("stall/priority")
        self._change = streams.stream("stall/change")
        self._stretch_steps = stretch_steps
        self._changes = changes
        self._gaps: list[int] = []
        """The steps between the change points that are left in this stretch, in reverse order."""
        self._rest = 0
        """The steps from the last change point of the stretch to its end."""
        self._lowest = 0

    def admit(self, thread: GreenThread) -> None:
        thread.priority = 1 + self._priority.draw(_PRIORITIES)

    def demote(self, thread: GreenThread) -> None:
        self._lowest -= 1
        thread.priority = self._lowest

    def steps_to_change(self) -> int:
        """Draws the number of preemption points from the last change point (or the start) to the next; at least 1."""
        if not self._gaps:
            points = sorted(self._change.draw(self._stretch_steps) for _ in range(self._changes))
            gaps = [later - earlier for earlier, later in itertools.pairwise([-self._rest, *points])]
            self._gaps = gaps[::-1]
            self._rest = self._stretch_steps - points[-1]
        return max(1, self._gaps.pop())

    def overtaken(self, thread: GreenThread, ready: Sequence[GreenThread]) -> int:
        """Returns how many threads at the end of `ready` the newly ready `thread` overtakes."""
        count = 0
        for other in reversed(ready):
            if other.priority >= thread.priority or other.atomic:
                break
            count += 1
        return count
