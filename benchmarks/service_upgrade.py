"""Upgrades a cluster of a commit node by node to this tree under load, with snapshots that travel both ways.

    python -m benchmarks.service_upgrade [--commit COMMIT]

Unlike in `kvraft scenario rolling-upgrade`, each node stays away until it needs a snapshot. It then leads, so that
clients read what it has installed, and its backup must hold the keys that only the snapshot can have brought.
Exits with 0 if the history is linearizable.
"""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import threading
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.against_commit import ROOT, unpack
from benchmarks.service_load import Cluster, leader_of, status_when
from kvraft.load import Load, run
from kvraft.service import AsyncClient
from kvraft.service.client.backup_file import Key, read_backup
from kvraft.service.scenarios.recording import Recording
from kvraft.service.scenarios.verdict import check

LOAD = Load(clients=8, keys=40, contended=True, read_share=0.5, value_bytes=1000, rate=300, warm_up=0, seconds=600)
OPTIONS = ("--snapshot-bytes", "200000", "--election", "1-2")
RESTARTS = ((0, "new"), (1, "old"), (2, "new"), (1, "new"))
"""Each node that is restarted, and its tree from then on. The node before it in this list sends it a snapshot."""


async def make_leader(client: AsyncClient, peers: list[str], node: int) -> int:
    """Transfers the leadership to `node`, and returns its term."""
    while (leader := await leader_of(peers)) != node:
        await client.transfer_leadership(peers[leader], node, timeout=30)
        await asyncio.sleep(0.5)
    return int((await status_when(peers[node])).term)


async def restart(cluster: Cluster, client: AsyncClient, node: int, leader: int, missed: set[Key]) -> None:
    """Stops `node`, writes the keys `missed`, and starts it once `leader` has them only in its snapshot."""
    peers = cluster.peers
    term = await make_leader(client, peers, leader)
    cluster.processes[node].terminate()
    assert await asyncio.to_thread(cluster.processes[node].wait, 30) == 0
    await asyncio.gather(*[client.put(key, value, 0) for key, value, _ in missed])
    index = (await status_when(peers[leader])).last_index
    await status_when(peers[leader], lambda status: status.snapshot_index > index)
    cluster.start(node)
    back = await status_when(peers[node], lambda status: status.applied_index > index and not status.problem)
    assert back.term == term, "the leader has changed, so another node may have sent the snapshot"
    await make_leader(client, peers, node)


async def upgrade(cluster: Cluster, trees: dict[str, Path], recording: Recording, keys: int) -> None:
    for address in cluster.peers:
        await status_when(address, lambda status: not status.problem, seconds=30)
    stop, written = threading.Event(), set[Key]()
    load = asyncio.create_task(asyncio.to_thread(run, LOAD, cluster.peers, record=recording.add, stop=stop))
    try:
        async with asyncio.timeout(180), AsyncClient(cluster.peers, timeout=30) as client:
            leader, sender = 2, "old"
            for node, tree in RESTARTS:
                missed = {(f"größe/{number}/{node}/{tree}", f"✓ {number}", 1) for number in range(keys)}
                written |= missed
                cluster.tree = trees[tree]
                await restart(cluster, client, node, leader, missed)
                await client.backup(cluster.folder / "backup")
                lost = written.difference(read_backup(cluster.folder / "backup"))
                assert not lost, f"node {node} lacks {len(lost)} keys, such as {min(lost)}"
                print(f"snapshot from {sender} node {leader} to {tree} node {node}: {len(written):,} keys", flush=True)
                leader, sender = node, tree
                await asyncio.sleep(1)
    finally:
        stop.set()
        result = await load
    print(f"{result.answered:,} operations answered, {result.errors} errors")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--commit", default="b5663fa")
    parser.add_argument("--keys", type=int, default=5000, help="new keys that are written while each node is away")
    parser.add_argument("--history", type=Path, help="keep the history in this file")
    arguments = parser.parse_args()
    with TemporaryDirectory(prefix="kvraft-upgrade-") as folder:
        trees = {"old": unpack(arguments.commit, Path(folder)), "new": ROOT}
        history = arguments.history or Path(folder, "history.jsonl")
        with Cluster(3, *OPTIONS, tree=trees["old"]) as cluster, contextlib.closing(Recording(history)) as recording:
            asyncio.run(upgrade(cluster, trees, recording, arguments.keys))
        checked = check(history)
    print(f"linearizability of {recording.operations:,} operations: {checked.explanation or checked.result}")
    raise SystemExit(0 if checked.result == "ok" else 1)


if __name__ == "__main__":
    main()
