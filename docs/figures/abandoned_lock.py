"""Part 6B: a clerk removes the lock of a clerk that has crashed. The run is one of the reference solution."""

from drawing import Drawing
from journal_run import play_on
from story_diagram import Holdings, Remark, draw_story
from two_accounts import open_accounts

from tester.clusters.shard_cluster import Steps
from tester.clusters.txn_cluster import TxnCluster

__all__ = ["draw"]


def _steps(cluster: TxnCluster) -> None:
    writer, reader = open_accounts(cluster)
    requests = Steps(cluster, writer.name)
    requests.cut_off_at(3)  # its proposal to commit
    cluster.spawn(writer.call, "commit", {"a": 1, "b": 1}, {"a": "90", "b": "110"})
    cluster.wait_until(lambda: requests.is_cut_off, within=1)
    cluster.crash(writer.name)
    reader.get("b")


def draw() -> Drawing:
    run = play_on(TxnCluster, _steps)
    rows = [
        run.request("c0 → 1", "KV.prepare", "prepare a = 90", key="a", value="90"),
        run.request("c0 → 2", "KV.prepare", "prepare b = 110", key="b", value="110"),
        run.fault("c0", "crashes"),
        Holdings({"1": ["a: 100", "locked"], "2": ["b: 100", "locked"]}),
        run.request("c1 → 2", "KV.get", "get b", key="b"),
        run.reply("2 → c1", "locked; the first key is a", err="LOCKED"),
        Remark("Is b now 100 or 110? Only the shard of a can tell."),
        run.request("c1 → 1", "KV.decide", "decide: abort?", key="a", commits=False),
        run.reply("1 → c1", "aborted", err="OK", commits=False),
        run.request("c1 → 2", "KV.finish", "finish b: abort", key="b", commits=False),
        run.request("c1 → 2", "KV.get", "get b", key="b"),
        run.reply("2 → c1", "100", value="100"),
    ]
    title = (
        "Clerk 0 locks the keys a and b, and crashes. Clerk 1 finds b locked, and proposes to abort the transaction "
        "at the shard of a. That shard agrees, so clerk 1 unlocks b and reads its old value."
    )
    return draw_story(run, ["c0", "1", "2", "c1"], rows, title, footnote="Some replies are not shown.")
