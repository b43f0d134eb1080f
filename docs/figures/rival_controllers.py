"""Part 5C: two controllers propose different configurations. The run is one of the reference solution."""

from drawing import Drawing
from journal_run import play_on
from story_diagram import Holdings, Remark, draw_story

from tester.clusters.shard_cluster import ShardCluster

__all__ = ["draw"]


def _steps(cluster: ShardCluster) -> None:
    cluster.start_group(2, 3)
    rival = cluster.new_controller()
    change = cluster.spawn(cluster.controller.change_to, cluster.moved([7], 2))
    cluster.sleep(0.025)  # the rival reads before the first controller writes
    rival.change_to(cluster.moved([7], 3))
    change.join()


def draw() -> Drawing:
    run = play_on(ShardCluster, _steps, groups=3)
    rows = [
        run.request("k0 → 0", "KV.get", "get('next')", key="next"),
        run.reply("0 → k0", "version 1", version=1),
        run.request("k1 → 0", "KV.get", "get('next')", key="next"),
        run.reply("0 → k1", "version 1", version=1),
        Remark("Neither sees a change in progress, so each plans a configuration 2."),
        Holdings({"k0": ["A: shard 7 moves", "to group 2"], "k1": ["B: shard 7 moves", "to group 3"]}),
        run.request("k0 → 0", "KV.put", "put('next', A, 1)", key="next", version=1),
        run.reply("0 → k0", "OK", err="OK"),
        run.request("k1 → 0", "KV.put", "put('next', B, 1)", key="next", version=1),
        run.reply("0 → k1", "VERSION", err="VERSION"),
        Remark("If controller 1 carried on, shard 7 could get two owners."),
    ]
    title = (
        "Two controllers read version 1 of the next configuration, and want to move shard 7 to different groups. Both "
        "send a put request with that version. The configuration store accepts the first and refuses the second."
    )
    return draw_story(run, ["k0", "0", "k1"], rows, title)
