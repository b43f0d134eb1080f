"""Safe changes to the reference's controller, groups and clerk of the sharded store (part 5)."""

from __future__ import annotations

from tester.instructor.samples.planted_changes import Replacement
from tests.safe_changes.family import FOREVER, Family, Place
from tests.safe_changes.slow_raft import add_slow_rafts

__all__ = ["SHARDS"]

_CONTROLLER, _CLERK = "shardkv/controller.py", "shardkv/clerk.py"
_SERVER, _SHARDS = "shardkv/server.py", "shardkv/shards.py"

SHARDS = Family(
    "shards",
    "",
    tests=[
        "test_one_group",
        "test_group_joins",
        "test_put_across_a_move",
        "test_one_clerk_during_changes_unreliable",
        "test_many_clerks_during_changes",
        "test_requests_come_again",
        "test_controller_dies_at_each_request",
        "test_rival_controllers",
        "test_controller_returns_at_each_request",
        "test_controllers_storm",
    ],
    parts=["5A", "5B", "5C"],
    places={
        "call_constants": Place("shardkv/group_clerk.py", "class GroupClerk:"),
        "server": Place(_SERVER, "        self.rsm = RSM("),
        "controller": Place(_CONTROLLER, "        self.directory = Directory("),
        "start": Place(_CONTROLLER, "        for key in (NEXT, CURRENT):"),
        "change": Place(_CONTROLLER, "        for shard in range(SHARDS):"),
        "publish": Place(_CONTROLLER, "        self.directory.write(CURRENT, new, current.version)"),
        "move": Place(_CONTROLLER, '        frozen = source.insist("KV.freeze"'),
        "frozen": Place(_CONTROLLER, "        if err is Err.OK:\n            err = target.insist("),
        "moved": Place(_CONTROLLER, "        return err\n"),
        "request": Place(_SERVER, "        err, reply = self.submit(args)"),
        "reply": Place(_SERVER, "        return err, reply"),
        "put_applied": Place(_SHARDS, "    if shard.status is not Status.SERVING:\n        return PutReply("),
        "freeze": Place(_SHARDS, "    if args.number < shard.number:\n        return FreezeReply("),
        "install": Place(_SHARDS, "    if args.number < shard.number:  # install"),
        "delete": Place(_SHARDS, "    if args.number < shard.number:  # delete"),
        "get": Place(_CLERK, "            reply = self._group_for(key).get(key)"),
        "put": Place(_CLERK, "            err, has_failed = self._group_for(key).put("),
        "put_answered": Place(_CLERK, "            if err is not None and err is not Err.WRONG_GROUP:"),
    },
    groundwork=[
        Replacement(_CONTROLLER, "from collections.abc", "import time\nfrom collections.abc"),
        Replacement(
            _SERVER, "from collections.abc", "import random\nimport threading\nimport time\nfrom collections.abc"
        ),
        Replacement(_SERVER, "Persister, rpc", "Persister, rpc, shard_of"),
        Replacement(_SERVER, "import Shards", "import Shards, Status"),
        # All requests pass through one place.
        Replacement(
            _SERVER,
            "Shards(group))\n",
            """Shards(group))
        self.submit, self.rsm.submit = self.rsm.submit, self.handle

    def handle(self, args):
        is_move = not isinstance(args, (GetArgs, PutArgs))
        shard = self.rsm.state_machine.shards[args.shard if is_move else shard_of(args.key)]
        err, reply = self.submit(args)
        return err, reply
""",
        ),
        Replacement(
            _SHARDS,
            "InstallArgs) -> ShardReply:\n    if args.number < shard.number:",
            "InstallArgs) -> ShardReply:\n    if args.number < shard.number:  # install",
        ),
        Replacement(
            _SHARDS,
            "DeleteArgs) -> ShardReply:\n    if args.number < shard.number:",
            "DeleteArgs) -> ShardReply:\n    if args.number < shard.number:  # delete",
        ),
    ],
)
add = SHARDS.add

AGAIN = "A group changes nothing for a request that it has already executed, and the network may repeat requests too."
INSTALLED = "The new group has already installed the shard under this number, so it ignores the install request."
NUMBER_0 = "No group has a number below 0, so no group installs or freezes a shard, or deletes a key, for number 0."
NO_CHANGE = "The group changes nothing, and the move that the request belongs to has already passed this step."
REFUSAL = "The request has changed nothing, and the clerk tries again."

# ------------------------------------------------------------------ the controller

_GOES_ON = """
    target.insist("KV.install", InstallArgs(shard, new.number, {}))
    source.insist("KV.delete", DeleteArgs(shard, new.number))"""
add("goes-on-after-wrong-group", INSTALLED, frozen=f"if err is Err.WRONG_GROUP:{_GOES_ON}")
add("goes-on-after-old", INSTALLED, frozen=f"if err is Err.OLD:{_GOES_ON}")
add(
    "confirms-an-install-without-state",
    INSTALLED,
    moved='target.insist("KV.install", InstallArgs(shard, new.number, {}))',
)
add(
    "repeats-a-move-backwards",
    AGAIN,
    moved="""
        if err is Err.OK:
            source.insist("KV.delete", DeleteArgs(shard, new.number))
            target.insist("KV.install", InstallArgs(shard, new.number, frozen.state))
            source.insist("KV.freeze", FreezeArgs(shard, new.number))""",
)
add(
    "repeats-its-previous-move",
    AGAIN,
    controller="self.previous = []",
    move="""
        for group, method, args in self.previous:
            group.ask_each(method, args)""",
    moved="""
        if err is Err.OK:
            self.previous = [
                (source, "KV.freeze", FreezeArgs(shard, new.number)),
                (target, "KV.install", InstallArgs(shard, new.number, frozen.state)),
                (source, "KV.delete", DeleteArgs(shard, new.number)),
            ]""",
)
add(
    "freezes-all-shards-first",
    "The change is decided, and the moves of different shards are independent.",
    change="""
        for shard in reversed(range(SHARDS)):
            if old.shards[shard] != new.shards[shard]:
                self.directory.owner(old, shard).insist("KV.freeze", FreezeArgs(shard, new.number))""",
)
add(
    "finds-both-leaders-with-a-freeze",
    NUMBER_0,
    move='for group in (source, target):\n    group.insist("KV.freeze", FreezeArgs(shard, 0))',
)
add("finds-the-leader-with-a-delete", NUMBER_0, move='source.insist("KV.delete", DeleteArgs(shard, 0))')
add(
    "installs-the-first-configuration",
    "Group 1 starts with all shards under number 1, so it ignores the install request.",
    start='self.directory.owner(first, 7).insist("KV.install", InstallArgs(7, 1, {}))',
)
add(
    "publishes-twice",
    "The second put expects a version that is spent, so the store refuses it.",
    publish="self.directory.write(CURRENT, new, current.version)",
)
add("pauses-while-a-shard-is-frozen", "The same happens if a message is slow.", frozen="time.sleep(0.3)")

# ------------------------------------------------------------------ the groups

add(
    "says-wrong-group-at-times",
    REFUSAL,
    request="if not is_move and random.random() < 0.1:\n    return Err.WRONG_GROUP, None",
)
add(
    "any-replica-says-wrong-group",
    REFUSAL,
    request="if not is_move and shard.status is Status.FROZEN:\n    return Err.WRONG_GROUP, None",
)
add(
    "any-replica-says-old",
    "A replica holds only committed numbers, and numbers only rise, so the leader would answer OLD too.",
    request="if is_move and args.number < shard.number:\n    return Err.OLD, None",
)
add(
    "disowns-a-result-at-times",
    "WRONG_LEADER promises nothing, because the request may or may not take effect.",
    reply="if random.random() < 0.15:\n    return Err.WRONG_LEADER, None",
)
add(
    "replies-late",
    "The same happens if a message is slow.",
    reply="if err is Err.OK and random.random() < 0.2:\n    time.sleep(0.2)",
)
add(
    "frozen-shard-refuses-a-spent-version",
    "Versions only rise, so the shard's new group would refuse the put too.",
    put_applied="if shard.entries.get(args.key, ('', 0))[1] > args.version:\n    return PutReply(Err.VERSION)",
)
_IGNORES = "if args.number < shard.number:\n    return ShardReply(Err.OK)"
add("says-ok-to-an-old-request", NO_CHANGE, install=_IGNORES, delete=_IGNORES)
add(
    "deleted-shard-freezes-as-empty",
    INSTALLED,
    freeze="""
        if args.number == shard.number and shard.status is Status.LACKING:
            return FreezeReply({}, Err.OK)""",
)
add(
    "says-old-to-a-repeated-delete",
    "The group changes nothing, and the controller goes on because the shard is deleted.",
    delete="""
        if args.number == shard.number and shard.status is Status.LACKING:
            return ShardReply(Err.OLD)""",
    moved="if frozen.err is Err.OK:\n    source.insist('KV.delete', DeleteArgs(shard, new.number))\n    err = Err.OK",
)

# ------------------------------------------------------------------ the clerk

add(
    "reads-the-configuration-every-time",
    "A clerk may use any configuration, because a group refuses the shards that it does not serve.",
    get="self.known = None",
    put="self.known = None",
)
add(
    "asks-the-next-configuration-first",
    "A clerk may ask any group, because a group refuses the shards that it does not serve.",
    get="""
        reply = self.directory.owner(self.directory.next().configuration, shard_of(key)).get(key)
        if reply is not None and reply.err is not Err.WRONG_GROUP:
            return reply.value, reply.version, reply.err""",
)
add(
    "doubts-after-wrong-group",
    "MAYBE promises neither success nor failure.",
    put_answered="in_doubt = in_doubt or err is Err.WRONG_GROUP",
)

# ------------------------------------------------------------------ delays

delay = SHARDS.add_delay

add_slow_rafts(SHARDS)
delay("long-call-timeout", call_constants="CALL_TIMEOUT, RETRY_INTERVAL = 4.0, 1.0")
delay("pauses-long-while-a-shard-is-frozen", frozen="time.sleep(3)")
delay(
    "submits-with-a-lock", server="self.mu = threading.Lock()", request="self.mu.acquire()", reply="self.mu.release()"
)
delay("never-answers-at-times", reply=f"if random.random() < 0.05:\n    {FOREVER}")
