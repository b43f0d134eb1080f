"""Part 5A: a put request meets a shard that is moving. The run is one of the reference solution."""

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
    clerk.put("k", "b", 1)


def draw() -> Drawing:
    run = play_on(ShardCluster, _steps)
    rows = [
        Holdings({"1": ["serves", "k: 'a'"]}),
        run.request("k0 → 1", "KV.freeze", "freeze shard 1", shard=1),
        run.reply("1 → k0", "OK, with the shard's keys", err="OK"),
        run.request("c0 → 1", "KV.put", "put k = 'b'", key="k", value="b", version=1),
        run.reply("1 → c0", "WRONG_GROUP", err="WRONG_GROUP"),
        Remark("The copy is already made, so this write would be lost."),
        run.request("k0 → 2", "KV.install", "install shard 1", shard=1),
        run.request("k0 → 1", "KV.delete", "delete shard 1", shard=1),
        Remark("The controller publishes the new owner, and the clerk tries again."),
        run.request("c0 → 2", "KV.put", "put k = 'b'", key="k", value="b", version=1),
        run.reply("2 → c0", "OK", err="OK"),
        Holdings({"2": ["serves", "k: 'b'"]}),
    ]
    title = (
        "A controller freezes a shard at group 1, which then refuses a clerk's put request. The controller installs "
        "the shard at group 2 and deletes it at group 1. The clerk repeats its request at group 2, which accepts it."
    )
    return draw_story(
        run, ["c0", "1", "2", "k0"], rows, title, footnote="Shard 1 contains the key k. Some replies are not shown."
    )
