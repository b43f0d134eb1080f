"""Part 6A: without a transaction, a clerk sees half of a transfer. The run is one of the reference solution."""

from drawing import Drawing
from journal_run import play_on
from story_diagram import Holdings, Remark, draw_story
from two_accounts import open_accounts

from tester.clusters.txn_cluster import TxnCluster

__all__ = ["draw"]


def _steps(cluster: TxnCluster) -> None:
    writer, reader = open_accounts(cluster)
    writer.put("a", "90", 1)
    reader.get("a")
    reader.get("b")
    writer.put("b", "110", 1)


def draw() -> Drawing:
    run = play_on(TxnCluster, _steps)
    rows = [
        Holdings({"1": ["a: 100"], "2": ["b: 100"]}),
        run.request("c0 → 1", "KV.put", "put a = 90", key="a", value="90"),
        run.reply("1 → c0", "OK", err="OK"),
        run.request("c1 → 1", "KV.get", "get a", key="a"),
        run.reply("1 → c1", "90", value="90"),
        run.request("c1 → 2", "KV.get", "get b", key="b"),
        run.reply("2 → c1", "100", value="100"),
        Remark("Clerk 1 finds a total of 190 instead of 200."),
        run.request("c0 → 2", "KV.put", "put b = 110", key="b", value="110"),
        run.reply("2 → c0", "OK", err="OK"),
        Holdings({"1": ["a: 90"], "2": ["b: 110"]}),
    ]
    title = (
        "The accounts a and b hold 100 each, in different groups. Clerk 0 transfers 10 with two put requests. Between "
        "these requests, clerk 1 reads both accounts, and finds a total of 190."
    )
    return draw_story(run, ["c0", "1", "2", "c1"], rows, title)
