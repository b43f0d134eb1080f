"""The storm of parts 5A to 5C: clerks work while controllers move their shards."""

from __future__ import annotations

from collections.abc import Callable, Collection

from labrpc import SHARDS, Configuration
from labrpc.base.host_names import host_title, is_clerk
from tester.clusters.run import Run
from tester.clusters.shard_cluster import STORE, Controller, ShardCluster, described
from tester.clusters.shard_traffic import key_in
from tester.clusters.storm.adversary import CLIENTS_BEAR, Storm
from tester.clusters.storm.draws import Draws
from tester.clusters.storm.lab_storms import KeyWork
from tester.clusters.storm.late import Late
from tester.clusters.storm.themes import THEMES
from tester.judge.graded_rules import CHANGE_SUCCEEDS, RIGHT_CONFIGURATION

__tracebackhide__ = True


class Changes:
    """Makes random configuration changes, and checks that no two published configurations have the same number."""

    def __init__(self, cluster: ShardCluster, groups: int, shards: list[int], *, is_alone: bool) -> None:
        self._cluster, self._groups, self._shards, self._is_alone = cluster, groups, shards, is_alone
        self.controllers = {0: cluster.controller}
        self._published = {cluster.configuration.number: cluster.configuration}
        self._wanted = [cluster.configuration]

    def change_configuration(self, random: Draws, place: int) -> None:
        controller = self.controllers.get(place)
        if controller is None or not self._is_up(controller):
            controller = self.controllers[place] = self._cluster.new_controller()
            controller.recover()
        text = controller.call("current")
        if not self._is_up(controller):
            return
        current = controller.parsed(text)
        self._record_published(current, controller)
        new = self._successor(current, random)
        self._wanted.append(new)
        if controller.change_to(new):
            self._record_published(new, controller)
        elif self._is_alone:
            who = host_title(controller.name)
            text = (
                f"{who}'s change_to() returned False for configuration {new.number}, expected True because there is "
                "no other controller"
            )
            with self._cluster.examining():
                raise CHANGE_SUCCEEDS.failed(text, controller.name)

    def check(self, when: str) -> None:
        """Checks the current configuration.

        It must be the latest one that is known to be published, or a later one that some controller was asked for.
        """
        latest = max(self._published)
        later = (wanted for wanted in self._wanted if wanted.number > latest)
        self._cluster.demand_current([self._published[latest], *later], when)

    def _is_up(self, controller: Controller) -> bool:
        return self._cluster.coordinator.is_up(controller.name)

    def _successor(self, current: Configuration, random: Draws) -> Configuration:
        group = 1 + random.below(self._groups)
        members = {group: self._cluster.group(group)}
        if random.one_in(6) and group in current.groups and len(current.groups) > 1:
            return current.left([group])
        moving = random.shuffled(self._shards)[: random.choice(1, 1, 2)]
        if current.shards[moving[0]] == group:
            group = group % self._groups + 1
            members = {group: self._cluster.group(group)}
        owners = [group if shard in moving else owner for shard, owner in enumerate(current.shards)]
        return Configuration(current.number + 1, owners, {**current.groups, **members})

    def _record_published(self, found: Configuration, controller: Controller) -> None:
        known = self._published.setdefault(found.number, found)
        if known != found or found not in self._wanted:
            but = (
                f"{described(known, found)} was published"
                if known != found
                else "the test never passed that configuration to change_to()"
            )
            claimed = described(found) if known == found else described(found, known)
            text = f"{host_title(controller.name)} says that {claimed} is published, but in fact {but}"
            with self._cluster.examining():
                raise RIGHT_CONFIGURATION.failed(text, controller.name)


def shard_storm(build: Callable[..., ShardCluster], run: Run, *, controllers: int = 1, they_fail: bool = False) -> None:
    """Runs the storm with `controllers` concurrent controllers.

    With `they_fail`, controllers may crash, and new controllers must finish their changes.
    """
    storm = Storm(run, name="controllers" if controllers > 1 else "recovery" if they_fail else "")
    groups = storm.random.choice(2, 2, 2, 3)
    cluster = build(groups=groups, max_raft_state=storm.random.choice(-1, 500, 2000))
    cluster.start_group(*range(2, groups + 1))
    shards = storm.random.shuffled(range(SHARDS))[: storm.random.choice(1, 2, 3)]
    keys = KeyWork(cluster, [key_in(shard) for shard in shards], storm.random.choice(1, 2, 3))
    changes = Changes(cluster, groups, shards, is_alone=not they_fail)
    of_servers = keys.faults_of_servers()

    def bears(host: str) -> Collection[str]:
        if host.startswith("k") and they_fail:
            return {*CLIENTS_BEAR, "crash"}
        return CLIENTS_BEAR if is_clerk(host) or host == STORE else of_servers

    def finish_changes() -> None:
        if controllers == 1:
            storm.wait_for(changes.change_configuration)
        if they_fail:
            cluster.controller = cluster.new_controller()
            cluster.controller.recover()
        if controllers > 1:  # a controller that was still busy may have begun another change, but none crashes now
            storm.wait_for(changes.change_configuration)
            cluster.controller.recover()
        changes.check("after the storm")

    def move_a_shard_and_back(_: Draws, late: Late) -> Callable[[], object]:
        clerk, key = keys.work[keys.get_and_put][0], key_in(shards[0])
        home = cluster.configuration.shards[shards[0]]
        with late:
            cluster.change_to(cluster.moved(shards[:1], home % groups + 1))
        version = clerk.get(key)[1]
        clerk.put(key, f"moved-{version}", version)
        cluster.change_to(cluster.moved(shards[:1], home))
        return lambda: clerk.get(key)

    def move_the_shard() -> None:
        cluster.change_to(cluster.moved(shards[:1], cluster.configuration.shards[shards[0]] % groups + 1))

    storm.rage(
        cluster, {changes.change_configuration: range(controllers), **keys.work}, faults=bears, themes=list(THEMES)
    )
    storm.settle(finish_changes)
    streaks = keys.streaks(key_in(shards[0], "streak"), key_in(shards[0], "absent"))
    storm.with_streaks(*streaks, move_the_shard, total=54, check=move_the_shard)
    keys.check()
    keys.check_late_requests(storm, *storm.random.choice([move_a_shard_and_back], []))
