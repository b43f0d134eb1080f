"""Runs the script of a situation on a cluster of its own. A situation that is not reached costs no points."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from labrpc.base.code_rules import CALLS_RETURN
from labrpc.base.verdict import Verdict
from tester.clusters.raft_cluster import RaftCluster
from tester.clusters.run import Run
from tester.clusters.situations.stage import NotReached, Stage
from tester.judge.following import FOLLOWS

__all__ = ["SNAPSHOT_AT", "Situation", "situation"]

SNAPSHOT_AT = 3
"""The index of the first snapshot on a server that compacts its log. The next one is at index 7."""

_NEVER = 1000


@dataclass(frozen=True)
class Situation:
    """A script, and the cluster that it needs.

    Attributes:
        action: what the script does. In a report, it continues the words "the test".
        compacting: the servers whose service takes snapshots.
        restarts: whether `Stage.may_restart` crashes servers.
    """

    script: Callable[[Stage], None]
    action: str
    servers: int
    compacting: tuple[int, ...] = ()
    restarts: bool = False

    def with_restarts(self) -> Situation:
        return replace(self, action=f"{self.action}, with restarts", restarts=True)

    def play(self, run: Run) -> str:
        """Ends the run's clusters, and plays the script on a new one. Returns the step that was not reached, or "".

        A shrunk run keeps or omits the script as a whole.

        Raises:
            AssertionError: the judge has found a violation.
        """
        run.close()
        intervals = {server: SNAPSHOT_AT + 1 if server in self.compacting else _NEVER for server in range(self.servers)}
        config = {"snapshot_intervals": intervals} if self.compacting else {}
        cluster = RaftCluster(run, self.servers, config=config, stalls="scripted", latency=0.001, time_limit=3600)
        if not cluster.events.happens("round/situation", f"the test {self.action}"):
            return "the script is left out"
        cluster.begins_round(self.action)
        try:
            self.script(Stage(cluster, restarts=self.restarts))
        except NotReached as missed:
            return str(missed)
        except AssertionError as error:
            # Slow clocks, held messages and held threads can delay a correct server beyond any limit.
            if not Verdict.of(error).breaks(CALLS_RETURN, FOLLOWS):
                raise
            return str(error)
        return ""


def situation(
    action: str, *, servers: int = 3, compacting: tuple[int, ...] = ()
) -> Callable[[Callable[[Stage], None]], Situation]:
    return lambda script: Situation(script, action, servers, compacting)
