"""Who may call a node: clients that show the cluster's token, and the other nodes of the cluster."""

from __future__ import annotations

import hmac
import urllib.parse
from typing import Any

import grpc

from kvraft.service.net.channels import REMOVED
from kvraft.service.net.links import Links
from kvraft.service.net.warnings import Warnings
from kvraft.service.node import Node
from kvraft.service.node.seen import lost_its_directory

__all__ = ["Admission", "host_of"]


Refusal = tuple[grpc.StatusCode, str]

_NOT_STARTED = grpc.StatusCode.UNAVAILABLE, "the node is reading its log"


def host_of(context: Any) -> str:
    """Returns the caller's address without the port, which changes with each connection."""
    return urllib.parse.unquote(context.peer()).partition(":")[2].rpartition(":")[0]


class Admission:
    """Authenticates callers. Aborts unauthorized calls, and calls that arrive before the node has read its log."""

    def __init__(self, node: Node) -> None:
        self._node, self._settings = node, node.settings
        self._warnings = Warnings()
        self._token = None if self._settings.token is None else f"Bearer {self._settings.token}".encode()

    async def admit_client(self, context: Any) -> None:
        """Aborts the call unless the caller is a client of this cluster."""
        await self._check("client", self._client_refusal(context), context)

    async def admit_operator(self, context: Any) -> None:
        """Aborts the call unless the caller has the credentials of a node.

        Operators need these credentials because whoever can add a node can obtain the whole log.
        """
        await self._check("client", self._client_refusal(context) or self._certificate_refusal(context), context)

    async def admit_peer(self, context: Any) -> int:
        """Returns the id of the calling peer. Aborts the call if the caller is not a peer."""
        found = self._peer(context)
        await self._check("peer", None if isinstance(found, int) else found, context)
        return found  # type: ignore[return-value]

    def is_twin(self, peer: int, run: str | None) -> bool:
        return isinstance(links := self._node.transport, Links) and links.is_twin(peer, run)

    async def refuse(self, caller: str, refusal: Refusal, context: Any) -> None:
        """Aborts the call with `refusal`, and notifies the listeners. `caller` is "client" or "peer"."""
        self._node.listeners.tell("call_refused", caller, refusal[0].name)
        await context.abort(*refusal)

    async def _check(self, caller: str, refusal: Refusal | None, context: Any) -> None:
        if refusal is None and not self._node.is_started:
            sickness = self._node.health.sickness
            refusal = (grpc.StatusCode.UNAVAILABLE, sickness.text) if sickness else _NOT_STARTED
        if refusal is not None:
            await self.refuse(caller, refusal, context)

    def _client_refusal(self, context: Any) -> Refusal | None:
        if self._token is None:
            return None
        token = dict(context.invocation_metadata() or ()).get("authorization", "")
        token = token if isinstance(token, bytes) else str(token).encode()
        if hmac.compare_digest(token, self._token):
            return None
        if not token:
            return (
                grpc.StatusCode.UNAUTHENTICATED,
                "a token is needed: metadata authorization: Bearer TOKEN (--token-file)",
            )
        return grpc.StatusCode.UNAUTHENTICATED, "the token is not this cluster's"

    def _certificate_refusal(self, context: Any) -> Refusal | None:
        tls = self._settings.tls
        if tls is None or tls.authority is None or context.auth_context().get("x509_common_name"):
            return None
        advice = "call the nodes' port, with --tls-cert and --tls-key"
        return grpc.StatusCode.UNAUTHENTICATED, f"operators and nodes of this cluster show certificates: {advice}"

    def _peer(self, context: Any) -> Refusal | int:
        """Returns the id of the calling peer, or the reason for refusing the caller."""
        node, settings = self._node, self._settings
        refusal = self._client_refusal(context) or self._certificate_refusal(context)
        if refusal is not None:
            return refusal
        metadata = dict(context.invocation_metadata() or ())
        sender, to = str(metadata.get("from", "")), str(metadata.get("to", ""))
        # A node that was added may be the leader before this node has heard of it (thesis §4.1).
        is_possible = sender.isdigit() and (int(sender) >= settings.founding_size) == ("joined" in metadata)
        predecessors = [str(node) for node in range(settings.id) if settings.peers[node] == settings.peers[settings.id]]
        if metadata.get("cluster") != settings.cluster:
            problem = f"this is a node of cluster {settings.cluster!r}, not of {metadata.get('cluster')!r}"
        elif metadata.get("nodes") != str(settings.founding_size):
            problem = f"this cluster has {settings.founding_size} nodes, the caller's {metadata.get('nodes')} (--peers)"
        elif metadata.get("election") != settings.timing.text:
            timeouts = f"{settings.timing.text} s, the caller's {metadata.get('election')}"
            problem = f"node {settings.id}'s election timeout is {timeouts} (--election)"
        elif to != str(settings.id) and to not in predecessors:
            problem = f"this is node {settings.id}, not {to}: the caller's list of peers differs, or --id is wrong"
        elif not node.is_started:
            return _NOT_STARTED
        elif is_possible and node.seen.knows_otherwise(int(sender), metadata.get("directory")):
            problem = lost_its_directory(int(sender))
            context.set_trailing_metadata((("lost-says", node.seen.record.directory),))
        elif is_possible and node.members.committed.has_removed(int(sender)):
            return grpc.StatusCode.NOT_FOUND, REMOVED.format(sender)
        elif to in predecessors:  # the caller has yet to read of the replacement in its log
            return grpc.StatusCode.UNAVAILABLE, f"node {settings.id} has replaced node {to}"
        elif not is_possible or int(sender) == settings.id:
            problem = f"node {sender!r} is no peer of node {settings.id} in a cluster of {settings.founding_size}"
        elif self.is_twin(int(sender), metadata.get("run")):
            problem = f"another process answers at the address of node {sender}: the caller may be a copy of it"
        else:
            node.meets(int(sender), metadata.get("directory"))
            return int(sender)
        self._warnings.warn(f"refused a peer at {host_of(context)}: {problem}")
        return grpc.StatusCode.FAILED_PRECONDITION, problem
