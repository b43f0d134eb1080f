"""Part 5B: a controller crashes in the middle of a move. The run is one of the reference solution."""

from drawing import Drawing
from journal_run import play_on
from story_diagram import Holdings, Remark, draw_story

from labrpc import shard_of
from tester.clusters.shard_cluster import ShardCluster

__all__ = ["draw"]


def _steps(cluster: ShardCluster) -> None:
    cluster.start_group(2)
    clerk = cluster.clerk()
    clerk.put("k", "a", 0)
    cluster.sleep(0.5)  # group 2 has a leader too
    cluster.spawn(cluster.controller.change_to, cluster.moved([shard_of("k")], 2))
    cluster.wait_until(lambda: cluster.rules.has_frozen_for(2), within=1, every=0.001)
    cluster.sleep(0.015)  # the reply arrives, but the controller has yet to find the leader of group 2
    cluster.crash(cluster.controller.name)
    cluster.spawn(clerk.get, "k")
    cluster.sleep(1)


def draw() -> Drawing:
    run = play_on(ShardCluster, _steps)
    rows = [
        run.request("k0 → 1", "KV.freeze", "freeze shard 1", shard=1),
        run.reply("1 → k0", "OK, with the shard's keys", err="OK"),
        run.fault("k0", "crashes"),
        Holdings({"1": ["shard 1", "is frozen"], "2": ["shard 1", "is absent"]}),
        run.request("c0 → 1", "KV.get", "get k", key="k"),
        run.reply("1 → c0", "WRONG_GROUP", err="WRONG_GROUP"),
        Remark("The configuration still names group 1 as the owner."),
        run.request("c0 → 1", "KV.get", "get k", key="k"),
        run.reply("1 → c0", "WRONG_GROUP", err="WRONG_GROUP"),
        Remark("Both groups are running, but neither serves the shard."),
    ]
    title = (
        "A controller freezes a shard at group 1, and crashes before it has installed the shard at group 2. Group 1 "
        "refuses a clerk's get request again and again."
    )
    return draw_story(run, ["c0", "1", "2", "k0"], rows, title, footnote="Shard 1 contains the key k.")
