"""The gRPC servers of a node, with its services for clients and peers, health and reflection.

KV        for clients, including grpcurl, which learns the methods through reflection (clients.py)
Raft      for the other nodes (peers.py)
grpc.health.v1.Health   "" is SERVING until the node begins to stop, "kvraft.KV" while it is ready (readiness.py)

`client_listen` gets a gRPC server of its own, because gRPC limits the connections of a whole server.
"""

from __future__ import annotations

import asyncio

import grpc
import grpc.aio
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection

from kvraft.service import kvraft_pb2 as pb
from kvraft.service import kvraft_pb2_grpc as rpc
from kvraft.service.net.authentication import Admission, check_ports_are_protected
from kvraft.service.net.channels import MESSAGE_BYTES, PINGS
from kvraft.service.net.clients import Clients
from kvraft.service.net.listening import why_not
from kvraft.service.net.pauses import Pauses
from kvraft.service.net.peers import Peers
from kvraft.service.node import Node

_KV = pb.DESCRIPTOR.services_by_name["KV"].full_name
_RAFT = pb.DESCRIPTOR.services_by_name["Raft"].full_name


class Server:
    """Serves `node` over gRPC, to its clients and its peers.

    Raises:
        UsageError: a port would be open to callers without credentials; see `Settings.allow_unauthenticated`.

    Raises (start):
        UsageError: the port is taken, or a certificate is bad. It is a `NotYet` if the cause may be temporary.
    """

    def __init__(self, node: Node) -> None:
        check_ports_are_protected(node.settings)
        self.node = node
        self.admission = Admission(node)
        self.health = health.aio.HealthServicer()
        self.pauses = Pauses()
        self._tasks: list[asyncio.Task[None]] = []
        self.clients = Clients(node, self.admission)
        self.peers = Peers(node, self.admission)
        self._servers = [self._grpc_server(self.clients)]
        if node.settings.client_listen:
            self._servers.append(self._grpc_server(self.clients.on_client_port()))

    def _grpc_server(self, clients: Clients) -> grpc.aio.Server:
        limits = self.node.settings.limits
        server = grpc.aio.server(
            options=[
                ("grpc.so_reuseport", 0),
                # gRPC has one limit for both services. `Clients` enforces the smaller limit for clients itself.
                ("grpc.max_receive_message_length", max(limits.message_bytes, MESSAGE_BYTES)),
                ("grpc.max_send_message_length", -1),
                ("grpc.max_connection_idle_ms", int(limits.idle_seconds * 1000)),
                ("grpc.max_allowed_incoming_connections", limits.connections),
                ("grpc.server_handshake_timeout_ms", 5_000),
                # By default gRPC cancels calls at random while more than 1,000 wait for their handler.
                ("grpc.server.max_pending_requests", 2 * limits.connections),
                ("grpc.server.max_pending_requests_hard_limit", 4 * limits.connections),
                ("grpc.http2.min_ping_interval_without_data_ms", 5_000),
                *PINGS,
            ]
        )
        rpc.add_KVServicer_to_server(clients, server)
        rpc.add_RaftServicer_to_server(self.peers, server)
        health_pb2_grpc.add_HealthServicer_to_server(self.health, server)
        reflection.enable_server_reflection((_KV, _RAFT, health.SERVICE_NAME, reflection.SERVICE_NAME), server)
        return server

    async def start(self) -> None:
        """Begins to listen."""
        settings = self.node.settings
        self._listen(self._servers[0], settings.address, asks_for_certificate=True)
        if settings.client_listen:
            self._listen(self._servers[1], settings.client_listen, asks_for_certificate=False)
        await self.health.set(_KV, health_pb2.HealthCheckResponse.NOT_SERVING)
        for server in self._servers:
            await server.start()
        for listener in (self.clients.readiness, self.clients, self.peers):
            self.node.listeners.append(listener)
        self._tasks = [asyncio.create_task(self._report_readiness()), asyncio.create_task(self.pauses.run())]

    async def announce_stop(self) -> None:
        """Sets all services to NOT_SERVING for good. Call it before the node drains, to warn load balancers."""
        await self.health.enter_graceful_shutdown()

    async def stop(self, grace: float | None = 1.0) -> None:
        """Refuses new calls, and ends those that are left after `grace` seconds."""
        await self.announce_stop()
        for task in self._tasks:
            task.cancel()
        self.clients.streams.end()
        self.clients.watches.end()
        self.peers.streams.end()
        await asyncio.gather(*(server.stop(grace) for server in self._servers))

    async def _report_readiness(self) -> None:
        """Once a heartbeat, passes the node's readiness on to its watches and to the health service."""
        state, was_serving = health_pb2.HealthCheckResponse, False
        while True:
            is_serving = not self.clients.readiness.problem()
            self.clients.end_stale_watches()
            if is_serving != was_serving:
                was_serving = is_serving
                await self.health.set(_KV, state.SERVING if is_serving else state.NOT_SERVING)
            await asyncio.sleep(self.node.settings.timing.heartbeat)

    def _listen(self, server: grpc.aio.Server, address: str, *, asks_for_certificate: bool) -> None:
        settings = self.node.settings
        try:
            if settings.tls is None:
                server.add_insecure_port(address)
                return
            certificate, key, authority = settings.tls.read()
            mutual = asks_for_certificate and authority is not None
            credentials = grpc.ssl_server_credentials([(key, certificate)], authority if mutual else None, mutual)
            server.add_secure_port(address, credentials)
        except RuntimeError:
            raise why_not(address) from None
