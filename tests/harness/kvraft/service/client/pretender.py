"""A node whose answers a test decides."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

import grpc.aio

from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.node.settings import ADMITTED
from tests.harness.kvraft.conftest import on_loop


@contextlib.contextmanager
def pretender(pipeline: Callable[[Any], Any], status: Callable[[], Any] | None = None) -> Iterator[str]:
    """Runs a node that calls `pipeline(context)` for each stream of a client, and yields its address.

    The node answers a `Status` request with `await status()`. Without `status`, it does not know that request.
    """

    class KV(rpc.KVServicer):
        async def Pipeline(self, _requests: Any, context: Any) -> None:
            await context.send_initial_metadata(((ADMITTED, "yes"),))
            await pipeline(context)

        async def Status(self, _request: Any, context: Any) -> Any:
            return await (status() if status else context.abort(grpc.StatusCode.UNIMPLEMENTED))

    async def start() -> tuple[Any, int]:
        server = grpc.aio.server()
        rpc.add_KVServicer_to_server(KV(), server)
        port = server.add_insecure_port("127.0.0.1:0")
        await server.start()
        return server, port

    server, port = on_loop(start())
    try:
        yield f"127.0.0.1:{port}"
    finally:
        on_loop(server.stop(0))
