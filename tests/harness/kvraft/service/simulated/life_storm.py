"""A storm over a cluster's whole life: it is founded, grows and shrinks, loses directories, and removed nodes return.

No acknowledged write may be denied, by whichever node a client asks, and a majority that has its data must serve again.

Two things are never done, because the service does not promise to survive them: a majority of the voters never loses
its directories, and neither do all of several initial members, which would then found a new store.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from labrpc.wire.codec import Record
from tester.clusters.run import Run
from tester.clusters.storm import FAULTS, Storm
from tester.clusters.storm.draws import Draws
from tester.judge.convergence import CONVERGES
from tests.harness.kvraft.service.simulated.service_storm import Work
from tests.harness.kvraft.service.simulated.simulated_service import SimulatedService

SECONDS, MOST_RESTARTS, MOST_MESSAGES = 7, 10, 450
"""No fault of the network or the machines begins after one of these is reached."""

FOUNDING_SECONDS = 40
"""A cluster must elect its first leader within this time, which includes the storm."""


def life_storm(run: Run, changed: Mapping[str, Path] | None = None) -> SimulatedService:
    """Runs the storm of the run's seed. `changed`: see `SimulatedService`."""
    storm = Storm(run, name="life")
    draw = storm.random
    cluster = SimulatedService(
        run,
        draw.choice(1, 1, 1, 2, 3, 3, 3, 3, 4, 5),
        settings={"snapshot_bytes": draw.choice(60, 600, 1 << 20), "limits": {}},
        limits={},
        log_limit=draw.choice(0, 1 << 20),
        changed=changed or {},
        power_loss=not draw.one_in(5),
    )
    work = Work(cluster, ("index", "log"))
    life = Life(cluster, work, draw)
    operator = cluster.spawn(life.operator)
    cluster.spawn(life.mishaps)

    def is_enough() -> bool:
        has_cost_enough = cluster.restarts >= MOST_RESTARTS or cluster.coordinator.messages > MOST_MESSAGES
        return operator.done or cluster.now > SECONDS or has_cost_enough

    jobs = {work.clients: range(2), life.lose_a_directory: range(1), life.reboot_a_removed_node: range(1)}
    storm.rage(cluster, jobs, faults=[name for name in FAULTS if name != "echo"], until=is_enough)
    storm.settle(operator.join)
    life.end()
    work.demand_progress()
    work.read_all()
    cluster.assert_linearizable()
    return cluster


class Life:
    """What operators do to a cluster, and what happens to its directories."""

    def __init__(self, cluster: SimulatedService, work: Work, random: Draws) -> None:
        self._cluster, self._work, self._random = cluster, work, random
        self._founders = set(cluster.members)
        self._lost: set[str] = set()
        """The nodes whose directories are gone, including those that were removed since."""
        self._may_vote: set[str] = set()
        """The nodes that have acted as members of a store, with the directories that they have now."""
        self._leaving: set[str] = set()
        self._is_over = False
        self._strikes_at_founding = random.one_in(2)
        cluster.judge.trace.on_note["MayVote"] = [self._on_may_vote]

    # -------------------------------------------------------------- operators

    def operator(self) -> None:
        cluster, random = self._cluster, self._random
        self._await_founding()
        steps = [self._grow] * random.choice(1, 2, 2) if len(self._founders) < 3 else []
        steps += [random.choice(self._grow, self._shrink, self._shrink) for _ in range(random.choice(1, 2, 3))]
        for step in steps:
            self._work.put_new_key(cluster.leader)
            step()
            cluster.sleep(random.seconds(0.001, 0.3))
            if random.one_in(3):
                self.lose_a_directory(random, 0)
            if random.one_in(2):
                self.reboot_a_removed_node(random, 0)

    def _await_founding(self) -> None:
        """Waits for the first leader. If a loss has interrupted the founding, does what the refused node advises."""
        cluster, was_interrupted = self._cluster, False
        while not cluster.wait_until(lambda: cluster.judge.quorums.leaders, within=2, every=0.1):
            # Unlike on a real connection, an erased node's greeting may arrive late, and interrupt the next attempt.
            was_interrupted = was_interrupted or bool(self._lost)
            if was_interrupted and not self._may_vote:
                cluster.outcomes["life", "founding begins again"] += 1
                self._lost.clear()
                cluster.erase(*sorted(self._founders))
            if cluster.now > FOUNDING_SECONDS:
                raise CONVERGES.failed(
                    f"no leader is elected, although the nodes {sorted(self._may_vote)} have been able to vote, and "
                    f"only {sorted(self._lost)} have lost their directories"
                )

    def _grow(self) -> None:
        cluster = self._cluster
        cluster.change(None, adds=True)
        if not self._random.one_in(4):
            voters = cluster.judge.quorums.possible_voters
            cluster.wait_until(lambda: all(cluster.members[-1] in each for each in voters()), within=2, every=0.1)

    def _shrink(self) -> None:
        """Removes a node, most often the oldest or one that has lost its directory."""
        members, random = self._cluster.members, self._random
        lost = [node for node in members if node in self._lost]
        self._remove(random.choice(members[0], members[0], random.shuffled(members)[0], *lost), random.one_in(4))

    def _remove(self, node: str, adds: bool) -> None:
        self._leaving.add(node)
        self._cluster.change(node, adds)
        self._leaving.discard(node)

    def end(self) -> None:
        """Demands service from the nodes that have their data, and then removes the others."""
        cluster = self._cluster
        self._is_over = True
        self._work.demand_a_put()
        self.reboot_a_removed_node(self._random, 0)
        for node in [node for node in cluster.members if node in self._lost]:
            self._remove(node, adds=False)

    # -------------------------------------------------------------- mishaps

    def mishaps(self) -> None:
        """Loses a directory or two, whichever jobs the storm has drawn. Early moments are as likely as late ones."""
        for _ in range(2):
            self._cluster.sleep(self._random.seconds(0.01, 4))
            self.lose_a_directory(self._random, 0)

    def lose_a_directory(self, random: Draws, actor: int) -> None:
        cluster = self._cluster
        self._lose(random.choice(cluster.leader, cluster.members[0], random.shuffled(cluster.members)[0]))

    def reboot_a_removed_node(self, random: Draws, actor: int) -> None:
        """Starts a removed node with its old command, mostly without its directory. A client still has its address."""
        cluster = self._cluster
        if not cluster.removed:
            return
        node = random.choice(cluster.removed[0], random.shuffled(cluster.removed)[0])
        if node in self._founders and not random.one_in(4) and self._leaves_a_founder(node):
            cluster.outcomes["life", "removed node returns empty"] += 1
            self._erase(node)
        else:
            cluster.outcomes["life", "removed node returns"] += 1
            cluster.restart(node, stops_first=False)
            self._work.visit(node)

    def _on_may_vote(self, node: str, note: Record) -> None:
        self._may_vote.add(node)
        if self._strikes_at_founding:
            self._strikes_at_founding = False
            self._cluster.coordinator.spawn_after(0, lambda: self._strike_at_founding(node))

    def _strike_at_founding(self, first_voter: str) -> None:
        """Kills the first node that may vote, at that instant, and loses a directory."""
        cluster = self._cluster
        cluster.outcomes["life", "killed at the founding"] += 1
        cluster.restart(first_voter, stops_first=False)
        self._lose(self._random.shuffled(cluster.members)[0])

    def _lose(self, node: str) -> None:
        is_allowed = node in self._cluster.members and self._leaves_a_majority(node) and self._leaves_a_founder(node)
        if is_allowed and not self._is_over:
            self._cluster.outcomes["life", "only founder lost" if self._founders == {node} else "member lost"] += 1
            self._erase(node)

    def _erase(self, node: str) -> None:
        self._lost.add(node)
        self._may_vote.discard(node)
        self._cluster.erase(node)
        self._work.visit(node)

    def _leaves_a_majority(self, node: str) -> bool:
        """Whether the lost nodes remain a minority, even if a pending removal or promotion takes effect."""
        lost = {node, *self._lost}
        lost_members = lost.intersection(self._cluster.members)
        return all(
            len(voters - lost - self._leaving) > len(voters & lost | lost_members)
            for voters in self._cluster.judge.quorums.possible_voters()
        )

    def _leaves_a_founder(self, node: str) -> bool:
        return len(self._founders) == 1 or bool(self._founders - self._lost - {node})
