"""`kvraft serve` with fault injection: a node process whose disk, clock and processor can be impaired at run time.

    driver --lines of JSON, stdin--> {"disk_delay": 0.05}, {"clock_rate": 1.2}, …
           <--lines of JSON, stdout-- {"role": "leader", "term": 3}, {"applied": 812, …}

The node runs `kvraft.service.process.serve.serve`, unchanged. It exits when stdin closes, as its driver has then died.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import sys
import threading
import time
from pathlib import Path
from typing import Any

from kvraft.service.consensus.events import Listener
from kvraft.service.consensus.timing import Timing
from kvraft.service.node.node import Node
from kvraft.service.node.settings import Settings
from kvraft.service.process.event_loop import run
from kvraft.service.process.joining import join
from kvraft.service.process.serve import log_to_stderr, serve
from kvraft.service.scenarios.clock import SkewedClock
from kvraft.service.scenarios.disk import BadDisk, FaultyFiles
from labrpc.base.child_processes import die_with_parent

REPORT_SECONDS = 0.25
STUTTER_SECONDS = 0.02


class Surroundings:
    """The disk, clock and processor of a node, which its driver can change."""

    def __init__(self) -> None:
        self.clock = SkewedClock()
        self.disk = BadDisk()
        self.busy = 0.0
        """The share of the time during which the node gets no CPU."""

    def change(self, **settings: Any) -> None:
        """Applies settings such as `disk_delay=0.05`. Raises ValueError for an unknown name or an invalid value."""
        for name, value in settings.items():
            if name == "disk_delay":
                self.disk.delay = float(value)
            elif name == "disk_full":
                self.disk.is_full = bool(value)
            elif name == "clock_rate":
                self.clock.run_at(float(value))
            elif name == "clock_jump":
                self.clock.jump(float(value))
            elif name == "busy":
                if not 0 <= value < 1:
                    raise ValueError(f"busy {value!r} is not in 0..1")
                self.busy = float(value)
            else:
                raise ValueError(f"a node's surroundings have no setting {name!r}")

    async def stutter(self) -> None:
        """Simulates an overloaded machine: with `busy` at 0.3, it blocks the event loop for 30 % of the time."""
        while True:
            await asyncio.sleep(STUTTER_SECONDS * (1 - self.busy))
            if self.busy:
                time.sleep(STUTTER_SECONDS * self.busy)


class _Reporter(Listener):
    """Reports role changes, snapshots and failures to the driver."""

    def role_changed(self, role: str, term: int, leader: int | None) -> None:
        _send_to_driver(role=role, term=term)

    def snapshot_installed(self, index: int, size: int) -> None:
        _send_to_driver(installed=index, size=size)

    def snapshot_taken(self, index: int, size: int, seconds: float) -> None:
        _send_to_driver(snapshot=index, size=size)

    def failed(self, error: BaseException) -> None:
        _send_to_driver(failed=str(error))


def main(text: str) -> int:
    """Runs a node, and returns its exit code. `text` holds the node's settings as JSON."""
    config = json.loads(text)
    surroundings = Surroundings()
    surroundings.clock.install()
    surroundings.change(**config.pop("surroundings", {}))
    die_with_parent()
    threading.Thread(target=_listen, args=(surroundings,), name="driver", daemon=True).start()
    timing = Timing(heartbeat=config.pop("heartbeat"), election=tuple(config.pop("election")))
    dial = {int(peer) if peer.isdigit() else peer: address for peer, address in config.pop("dial").items()}
    if "join" in config:
        joining = join(config["id"], config.pop("join"), Path(config["data"]), config["cluster"])
        config["peers"], config["founders"] = run(joining, loop_factory=surroundings.clock.new_event_loop)
    settings = Settings(**{**config, "data": Path(config["data"]), "dial": dial, "timing": timing})
    log_to_stderr()
    return run(_run(settings, surroundings), loop_factory=surroundings.clock.new_event_loop)


async def _run(settings: Settings, surroundings: Surroundings) -> int:
    tasks: list[asyncio.Task[None]] = []

    def ready(node: Node) -> None:
        tasks.extend(map(asyncio.get_running_loop().create_task, (_report(node), surroundings.stutter())))

    try:
        return await serve(
            settings, on_ready=ready, listeners=[_Reporter()], files=lambda place: FaultyFiles(place, surroundings.disk)
        )
    except Exception as error:
        _send_to_driver(failed=str(error))
        print(f"kvraft: {error}", file=sys.stderr)
        return 1
    finally:
        for task in tasks:
            task.cancel()


async def _report(node: Node) -> None:
    while True:
        raft = node.raft
        _send_to_driver(
            role=raft.role.value,
            term=raft.current_term,
            commit=raft.commit_index,
            applied=node.store.index,
            snapshot=raft.log.last_included_index,
            is_voter=raft.me in node.members.committed.voters,
            operations=node.writes + node.reads,
        )
        await asyncio.sleep(REPORT_SECONDS)


def _send_to_driver(**fields: Any) -> None:
    with contextlib.suppress(OSError):
        os.write(1, (json.dumps(fields) + "\n").encode())


def _listen(surroundings: Surroundings) -> None:
    for line in sys.stdin:
        try:
            surroundings.change(**json.loads(line))
        except (ValueError, TypeError) as error:
            print(f"kvraft: not understood: {line.strip()}: {error}", file=sys.stderr)
    os._exit(1)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
