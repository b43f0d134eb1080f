"""The cluster of part 5: a store of configurations, groups of Raft servers, clerks and controllers.

0               the store of configurations, a server of part 3A
1.0 1.1 1.2     group 1, which has all shards at first. Other groups are down until `start_group`
c0, k0          a clerk, a controller
"""

from __future__ import annotations

import functools
from collections.abc import Hashable, Iterable
from typing import Any

from labrpc import SHARDS, Configuration
from labrpc.base.host_names import group_of, host_title
from labrpc.base.verdict import Verdict
from labrpc.errors import CodeFault, UsageError
from labrpc.wire.journal import Sent
from labrpc.wire.journal_search import Search, latest, naming
from tester.clusters.clerks import Clerk, Clerks
from tester.clusters.cluster import Cluster
from tester.clusters.examining import latest_result
from tester.clusters.run import Run
from tester.clusters.service_cluster import WithClerks
from tester.judge.control_results import RESULT_TYPES, checked
from tester.judge.graded_rules import CHANGE_SUCCEEDS, DELETED_IN_TIME, NOT_LEFT_FROZEN, RIGHT_CONFIGURATION
from tester.judge.raft_judge import RaftJudge
from tester.judge.shard_rules import ShardRules
from tester.trace.payload_decoding import message_body
from tester.trace.shard_moves import Move, move_of

__all__ = ["Controller", "ShardCluster", "Steps", "described"]

__tracebackhide__ = True

STORE = "0"
GROUP_SIZE = 3
PATIENCE = 60.0
"""Seconds that an operation may take. A change moves up to twelve shards, and a clerk may have to wait for all."""


class Steps:
    """Counts the requests ("steps") of a controller or clerk, so that a test can cut the host off at a chosen one."""

    def __init__(self, cluster: ShardCluster, name: str) -> None:
        self.name = name
        self._cluster = cluster
        cluster.steps[name] = self
        self._steps_left = 0
        """How many more steps remain until the host is cut off; 0 if no cut is pending."""
        self._counts_answers = False
        self._requests: set[Hashable] = set()

    def cut_off_at(self, step: int, *, answers: bool = False) -> None:
        """Disconnects the host when it sends its `step`-th request from now on. That request is lost.

        A repeated request, such as a retry in search of the leader, does not count as a new step.

        Args:
            answers: whether the store's answers to the host's puts count too. Losing one makes the put end in MAYBE.
        """
        self._steps_left, self._counts_answers = step, answers
        self._cluster.begins_round(
            f"disconnects {host_title(self.name)} at its {'step' if answers else 'request'} {step}"
        )

    def cancel_cut(self) -> None:
        """Takes back a `cut_off_at` whose step the host has not reached."""
        self._steps_left = 0

    @property
    def is_cut_off(self) -> bool:
        return not self._cluster.network.is_connected(self.name)

    @property
    def has_reached_step(self) -> bool:
        """Whether the host has reached the step given to `cut_off_at`, even if a shrunk run omitted the disconnect."""
        return not self._steps_left

    def observe(self, event: Sent) -> None:
        """Counts a message that is about to enter the network. If it is the chosen step, disconnects the host."""
        if not self._steps_left:
            return
        if event.reply_to:
            is_step = self._counts_answers and (event.source, event.method) == (STORE, "KV.put")
        else:
            request = self._identity(event)
            is_step = request not in self._requests
            self._requests.add(request)
        if is_step:
            self._steps_left -= 1
        if not self._steps_left:
            self._cluster.network.disconnect(self.name)

    def _identity(self, request: Sent) -> Hashable:
        """Returns a key that is equal for a request and its retries."""
        return request.method, request.payload


class Controller(Steps):
    """A handle on one controller."""

    def _identity(self, request: Sent) -> Hashable:
        """Treats all requests for the same freeze, install or delete as one step. Any other request is a new step."""
        return move_of(request.method, request.target, message_body(request.payload)) or request.message

    def current(self) -> Configuration:
        """Returns the published configuration."""
        return self.parsed(self.call("current"))

    def parsed(self, text: str) -> Configuration:
        """Parses a configuration that this controller's `current` has returned as text."""
        try:
            return Configuration.parse(text)
        except UsageError as error:
            with self._cluster.examining(latest_result("current", host=self.name)):
                verdict = RESULT_TYPES.broken(f"{host_title(self.name)}: {error}", self.name, call="current")
                raise verdict.error(CodeFault) from None

    def change_to(self, new: Configuration) -> bool:
        """Asks the controller to publish `new`. Returns whether it reports success, or False if it crashes first."""
        result = self.call("change_to", str(new))
        return checked(self.name, "change_to", result, self._cluster.coordinator) is True

    def recover(self) -> None:
        self.call("recover")

    def send(self, group: int, kind: str, *fields: Any) -> tuple[str, Any]:
        """Sends the test's own freeze, install or delete request to `group` from this host. Returns (err, state)."""
        err, state = checked(
            self.name,
            "send",
            self.call("send", self._cluster.group(group), kind, *fields) or (),
            self._cluster.coordinator,
        )
        return err, state

    def call(self, control: str, *args: Any) -> Any:
        """Calls a method of the controller's program."""
        # A clerk may be waiting for a frozen shard that only this call can move. If both hang, the call is to blame.
        self._cluster.clerks.obstacle_ends()
        return self._cluster.clerks.call(self.name, control, *args)


class ShardCluster(WithClerks, Cluster):
    """Starts the configuration store and group 1, and publishes configuration 1 through a first controller.

    Args:
        groups: how many groups the run may use.
        max_raft_state: bytes of Raft state after which a server takes a snapshot; -1 means never.
    """

    protocol = "shards"
    server_program = "tester.programs.shard_server"
    client_program = "tester.programs.shard_client"

    def __init__(self, run: Run, groups: int = 2, *, max_raft_state: int = -1, **options: Any) -> None:
        numbers = [str(group) for group in range(1, groups + 1)]
        names = [STORE, *(f"{group}.{number}" for group in numbers for number in range(GROUP_SIZE))]
        super().__init__(run, names, program=self.server_program, **{"time_limit": 600.0, **options})
        self._max_raft_state = max_raft_state
        self.rafts = [
            RaftJudge(
                self.coordinator, self.machines, GROUP_SIZE, opaque_snapshots=True, scope=self.run.scope, group=group
            )
            for group in numbers
        ]
        self.rules = self._new_rules()
        self.journal.subscribe(self.rules.observe, self.rules.observes)
        self.journal.subscribe(self._count_steps, [Sent])
        self.clerks = self._new_clerks()
        self.steps: dict[str, Steps] = {}
        """The request counter of each host that has one, by host name."""
        self._controllers = 0
        self.configuration = Configuration(1, [1] * SHARDS, {1: self.group(1)})
        """The latest configuration that the test knows to be published."""
        self.start(STORE)
        self.start_group(1)
        self.controller = self.new_controller()
        """The controller that `change_to` uses: the first one, or the latest that `take_over` has started."""
        self.controller.call("start", str(self.configuration))

    def _new_rules(self) -> ShardRules:
        return ShardRules(self.coordinator)

    def _new_clerks(self) -> Clerks:
        return Clerks(
            self, program=self.client_program, config={"names": self.names}, patience=PATIENCE, unjudged=STORE
        )

    # -------------------------------------------------------------- groups

    def start_group(self, *groups: int) -> None:
        """Starts those servers of the groups that are down."""
        for name in (name for group in groups for name in self.group(group)):
            if not self.coordinator.is_up(name):
                self.start(name)

    def crash_group(self, *groups: int) -> None:
        """Crashes those servers of the groups that are up."""
        for name in (name for group in groups for name in self.group(group)):
            if self.coordinator.is_up(name):
                self.crash(name)

    def restart_group(self, *groups: int) -> None:
        """Crashes all servers of the groups, and starts them again."""
        self.crash_group(*groups)
        self.start_group(*groups)

    def leaders(self, group: int) -> list[str]:
        """Returns the servers of a group that believe that they are its leader."""
        return [name for name in self.group(group) if (self.server(name).ask("get_state") or (0, False))[1]]

    def snapshot(self, server: str) -> bytes:
        """Returns the snapshot on a server's disk."""
        return self.coordinator.disk(server).durable.snapshot

    def misled_clerk(self, group: int) -> Clerk:
        """Starts a clerk that sends every request to `group`, even if another group owns the shard."""
        return self.clerks.boot([STORE, *self.group(group) * (self.n // GROUP_SIZE)])

    # -------------------------------------------------------------- configurations

    def joined(self, *groups: int) -> Configuration:
        """Returns the successor of `configuration` in which these groups have joined."""
        return self.configuration.joined({group: self.group(group) for group in groups})

    def moved(self, shards: Iterable[int], group: int) -> Configuration:
        """Returns the successor of `configuration` in which `shards` have moved to `group`, which joins if needed."""
        old, moving = self.configuration, set(shards)
        owners = [group if shard in moving else owner for shard, owner in enumerate(old.shards)]
        return Configuration(old.number + 1, owners, {**old.groups, group: self.group(group)})

    def shards_of(self, group: int) -> list[int]:
        """Returns the shards that a group owns in `configuration`."""
        return [shard for shard, owner in enumerate(self.configuration.shards) if owner == group]

    def change_to(self, new: Configuration) -> None:
        """Changes the configuration through `controller`. No other controller may be active.

        Raises:
            AssertionError: the controller reports failure, or `new` is not published.
        """
        if not self.controller.change_to(new):
            with self.examining():
                raise CHANGE_SUCCEEDS.failed(
                    f"{host_title(self.controller.name)}'s change_to() returned False for configuration {new.number}, "
                    "expected True because that is the next configuration and no other controller is active",
                    self.controller.name,
                )
        self.demand_current([new], "after change_to() has returned True")

    def demand_current(self, allowed: Iterable[Configuration], when: str) -> None:
        """Reads the published configuration into `configuration`. No change may be under way.

        Raises:
            AssertionError: it is not among those `allowed`, a shard was installed at another group than it says, or a
                frozen shard has not been installed. A missing delete is only a warning, unless the test is about
                `DELETED_IN_TIME`.
        """
        found, expected = self.controller.current(), list(allowed)
        change = latest_result("change_to", "recover")
        if found not in expected:
            alternatives = " or ".join(described(one, found, *expected) for one in expected)
            with self.examining(self.latest_call(), change):
                raise RIGHT_CONFIGURATION.failed(
                    f"{when}, current() returned {described(found, *expected)}, expected {alternatives}"
                )
        self._check_installs(found, when)
        self._check_moves_have_ended(when, change)
        self.configuration = found

    def check_early_publication(self, new: Configuration) -> None:
        """Reads the configuration through a new controller, while a change to `new` may be under way.

        Raises:
            AssertionError: `new` is published, but a frozen shard has not been installed. A missing delete is treated
                as in `demand_current`.
        """
        if self.new_controller().current() == new:
            when = f"although current() already returns configuration {new.number}"
            self._check_moves_have_ended(when, self.latest_call())

    def _check_installs(self, published: Configuration, when: str) -> None:
        for install in self.rules.installs_for(published.number):
            owner = published.shards[install.shard]
            if install.group == str(owner):
                continue
            with self.examining(latest(Sent, functools.partial(_asks_for, install)), self.latest_call()):
                raise RIGHT_CONFIGURATION.failed(
                    f"{when}, current() returned configuration {published.number}, which has shard {install.shard} at "
                    f"group {owner}, but group {install.group} has answered the {install} with OK (shards may move "
                    "only as the published configuration says)"
                )

    def _check_moves_have_ended(self, when: str, change: Search) -> None:
        for freeze in self.rules.left_frozen():
            verdict = self._unfinished_move(freeze, when)
            request = latest(Sent, functools.partial(_asks_for, freeze))
            self.coordinator.rule_broken(naming(verdict, self.journal, change, request))

    def _unfinished_move(self, freeze: Move, when: str) -> Verdict:
        """Returns the verdict on a `freeze` that no delete has followed."""
        if self.rules.has_installed(freeze.shard, freeze.number):  # the old copy only wastes space
            return DELETED_IN_TIME.broken(
                f"{when}, no answer shows that group {freeze.group} has deleted shard {freeze.shard}, which it froze "
                f"for configuration {freeze.number} (the controller must delete a shard at its old group before the "
                "configuration is published)",
                shard=freeze.shard,
            )
        return NOT_LEFT_FROZEN.broken(
            f"{when}, no answer shows that another group has installed shard {freeze.shard}, which group "
            f"{freeze.group} froze for configuration {freeze.number} (until then, no group may serve that shard)",
            shard=freeze.shard,
        )

    # -------------------------------------------------------------- controllers

    def new_controller(self) -> Controller:
        """Starts one more controller."""
        controller = Controller(self, f"k{self._controllers}")
        self._controllers += 1
        self.coordinator.boot(controller.name, self.client_program, self.names, {"names": self.names})
        return controller

    def take_over(self, *wanted: Configuration) -> None:
        """Starts a new `controller`, and lets it finish any change that earlier controllers have left half done.

        `wanted` are the configurations that the earlier controllers tried to publish.

        Raises:
            AssertionError: the recovery leaves a change unfinished.
        """
        old = self.configuration
        self.controller = self.new_controller()
        self.controller.recover()
        has_begun = wanted and self.rules.has_frozen_for(old.number + 1)
        self.demand_current(wanted if has_begun else (old, *wanted), "after a new controller has recovered")

    def _count_steps(self, event: Sent) -> None:
        steps = self.steps.get(event.target if event.reply_to else event.source)
        if steps is not None:
            steps.observe(event)

    def _boot(self, name: str) -> None:
        if name == STORE:
            self.coordinator.boot(name, "tester.programs.kv_server", [], {})
            return
        peers = self.peers_of(name)
        config = {"me": peers.index(name), "max_raft_state": self._max_raft_state, "group": int(group_of(name))}
        self._boot_in_group(name, peers, config)

    def _boot_in_group(self, name: str, peers: list[str], config: dict[str, Any]) -> None:
        self.coordinator.boot(name, self.program, peers, config)


def _asks_for(move: Move, request: Sent) -> bool:
    return not request.reply_to and move_of(request.method, request.target, message_body(request.payload)) == move


def described(configuration: Configuration, *others: Configuration) -> str:
    """Describes a configuration for an error message. With `others`, it says only what tells it apart from them."""
    title = f"configuration {configuration.number}"
    if not others:
        return f"{title} (group of each shard: {' '.join(map(str, configuration.shards))})"
    rivals = [other for other in others if other.number == configuration.number and other != configuration]
    differences = dict.fromkeys(_difference(configuration, rival) for rival in rivals)
    return f"{title} ({', '.join(differences)})" if differences else title


def _difference(configuration: Configuration, other: Configuration) -> str:
    for shard, owner in enumerate(configuration.shards):
        if owner != other.shards[shard]:
            return f"shard {shard} at group {owner}"
    return f"groups {dict(configuration.groups)}"
