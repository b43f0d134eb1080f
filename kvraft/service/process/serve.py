"""`kvraft serve`: runs one node until it gets a signal, fails, or is removed from the cluster.

To run a node in your own program, await `serve`. You can then observe the node or inject faults:

- A `Listener` (consensus/events.py) is told of role changes, entries, disk writes, RPCs, operations and snapshots. Pass
  it in `listeners`, or append it to `node.listeners`. `node.status()` returns the current state.
- `files` replaces the disk. It may return any `labrpc.storage.files.Files` object.
- `--dial 2=proxy:port` (`Settings.dial`) makes the node connect to node 2 through a proxy. Connections that node 2
  opens do not use the proxy. For a client, use `Client(…, dial={address: proxy})`.
- If all nodes run in one process, you can give each `Node` your own `Transport` (consensus/transport.py).
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import resource
import signal
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from kvraft.service.consensus.watched_files import lacks_descriptors
from kvraft.service.net.links import Links
from kvraft.service.net.listening import NotYet
from kvraft.service.net.server import Server
from kvraft.service.node.node import Node
from kvraft.service.node.settings import MOST_SCRAPES, Settings
from kvraft.service.node.stopped_node import runs_already
from kvraft.service.process.event_loop import run
from kvraft.service.process.garbage_collection import exempt_from_collection
from kvraft.service.process.queued_stderr import drain_stderr, queue_stderr
from labrpc.errors import UsageError
from labrpc.storage.files import Files, RealFiles

log = logging.getLogger("kvraft")

OWN_DESCRIPTORS = 64
"""The descriptors that a node keeps for its files, its event loop and its own connections to peers."""


def log_to_stderr(*, verbose: bool = False) -> None:
    """Sends log messages to standard error, and keeps any write to `sys.stderr` from blocking this process."""
    queue_stderr()
    logging.basicConfig(
        level=logging.DEBUG if verbose else logging.INFO,
        format="%(asctime)s.%(msecs)03d %(levelname)s %(message)s",
        datefmt="%Y-%m-%dT%H:%M:%S",
    )
    if not verbose:
        logging.getLogger("asyncio").setLevel(logging.WARNING)


def connections_that_fit(wanted: int, *, ports: int, has_metrics: bool) -> int:
    """Returns how many connections each port may accept, so that they cannot use up the process's descriptors."""
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[0]
    reserved = OWN_DESCRIPTORS + (MOST_SCRAPES if has_metrics else 0)
    needed = wanted * ports + reserved
    if limit == resource.RLIM_INFINITY or limit >= needed:
        return wanted
    allowed = max(limit - reserved, limit // 4) // ports
    log.warning(
        "--max-connections is lowered from %d to %d, because this process may open only %d files; "
        "raise that limit (ulimit -n) to %d",
        *(wanted, allowed, limit, needed),
    )
    return allowed


def serve_as_process(settings: Settings) -> int:
    """Runs `serve` on a new event loop, and returns its exit code.

    If a thread that is stuck on the disk blocks the shutdown, the process exits with code 1 after the disk timeout.
    """

    def leave() -> None:
        log.error("node %d ends without waiting for its disk", settings.id)
        drain_stderr()
        os._exit(1)

    last_resort = threading.Timer(min(settings.timing.disk_timeout, threading.TIMEOUT_MAX), leave)

    code = 1

    async def main() -> None:
        nonlocal code
        try:
            code = await serve(settings)
        except (PermissionError, NotADirectoryError, FileExistsError) as error:
            raise UsageError(f"{error}; --data must name a directory that this user may write") from None
        except UsageError as error:
            if runs_already(settings):  # the other process holds the ports and the directory, but may exit soon
                raise NotYet(f"{error}. This node runs already, or is still stopping") from None
            raise
        finally:
            last_resort.start()

    try:
        run(main())
    except RuntimeError as error:
        if not lacks_descriptors(error.__context__):
            raise
        # The node has ended, but uvloop needs two new descriptors to clean up, and is left in a broken state.
        drain_stderr()
        os._exit(code)
    finally:
        last_resort.cancel()
    return code


async def serve(
    settings: Settings,
    *,
    on_ready: Callable[[Node], Any] | None = None,
    listeners: Any = (),
    files: Callable[[Path], Files] = RealFiles,
) -> int:
    """Runs a node until SIGTERM, SIGINT or its removal. Returns the exit code.

    The code is 0 after a clean stop, 1 if the node failed, and 2 for a wrong setting that a restart would not fix.

    Args:
        on_ready: called with the node once it takes part in the cluster.
        listeners: receive the node's events; see `Listener`.
        files: opens the log's directory. Tests pass one that injects faults.

    Raises:
        UsageError, DiskCorruption, OSError: the node could not start; see `Node` and `Server`.
    """
    loop = asyncio.get_running_loop()
    node = Node(settings, Links(settings), listeners, files=files)
    server = Server(node)
    stopping = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, stopping.set)
    exempting = loop.create_task(exempt_from_collection(node.store))
    try:
        with _metrics(node, server):
            return await _run(node, server, stopping, on_ready)
    finally:
        exempting.cancel()


async def _run(node: Node, server: Server, stopping: asyncio.Event, on_ready: Callable[[Node], Any] | None) -> int:
    settings, loop = node.settings, asyncio.get_running_loop()
    await server.start()  # first, so that a taken port is reported before the disk is touched
    try:
        await _start(node, stopping)
    except BaseException:
        await server.stop(0)
        raise
    log.info("node %d listens on %s, data in %s", settings.id, settings.address, settings.data)
    if on_ready is not None:
        on_ready(node)
    waiting: list[asyncio.Future[Any]] = [loop.create_task(event.wait()) for event in (stopping, node.members.removed)]
    await asyncio.wait([*waiting, node.failed], return_when=asyncio.FIRST_COMPLETED)
    for task in waiting:
        task.cancel()
    if node.failed.done():
        await server.stop(0)
        await node.transport.close()
        node.health.stop()
    else:
        log.info("node %d stops", settings.id)
        await server.announce_stop()
        await node.stop()
        await server.stop(1.0)
    if node.failed.done():  # perhaps while it drained
        return 2 if isinstance(node.failed.result(), UsageError) else 1
    log.info("node %d has stopped", settings.id)
    return 0


async def _start(node: Node, stopping: asyncio.Event) -> None:
    """Starts `node`. If the disk hangs during the start, gives up once `stopping` is set."""
    starting, signalled = asyncio.create_task(node.start()), asyncio.create_task(stopping.wait())
    try:
        await asyncio.wait([starting, signalled], return_when=asyncio.FIRST_COMPLETED)
        await node.health.wait_for(starting)
    finally:
        starting.cancel()
        signalled.cancel()


@contextlib.contextmanager
def _metrics(node: Node, server: Server) -> Iterator[None]:
    """Serves the node's metrics during the block, if `metrics_port` is set."""
    settings = node.settings
    if not settings.metrics_port:
        yield
        return
    try:
        from prometheus_client import disable_created_metrics

        from kvraft.service.metrics.metrics import NodeMetrics
        from kvraft.service.metrics_endpoint import MetricsEndpoint
    except ImportError as error:
        raise UsageError(f"metrics need prometheus-client ({error}): pip install 'raftlab[service]'") from None
    # The library would add a series NAME_created to each counter and histogram.
    disable_created_metrics()  # type: ignore[no-untyped-call]
    metrics = NodeMetrics(node, server)
    node.listeners.append(metrics)
    connections = min(MOST_SCRAPES, settings.limits.connections)
    endpoint = MetricsEndpoint(metrics.registry, settings.metrics_host, settings.metrics_port, connections=connections)
    log.info("node %d shows metrics at %s", settings.id, endpoint.url)
    try:
        yield
    finally:
        endpoint.close()
