"""Who may call a node: clients that show the cluster's token, and the other nodes of the cluster."""

from __future__ import annotations

import hmac
import urllib.parse
from typing import Any

import grpc

from kvraft.service.net.channels import REMOVED, is_loopback, is_wildcard
from kvraft.service.net.links import Links
from kvraft.service.net.warnings import Warnings
from kvraft.service.node import Node
from kvraft.service.node.greeting import Greeting
from kvraft.service.node.settings import STORE, Settings
from labrpc.errors import UsageError

Refusal = tuple[grpc.StatusCode, str]

_NOT_STARTED = grpc.StatusCode.UNAVAILABLE, "the node is reading its log"


def check_ports_are_protected(settings: Settings) -> None:
    """Raises UsageError if a port would admit callers without credentials, and the operator may not have meant that."""
    if settings.token or settings.allow_unauthenticated:
        return
    needs_certificates = settings.tls is not None and settings.tls.authority is not None
    harm = "could read and write all keys"
    way_out = "or accept that with --allow-unauthenticated"
    if not (needs_certificates or _is_local(settings.address)):
        raise UsageError(
            f"{settings.address} is not a loopback address, so anybody who can reach it {harm}; require credentials "
            f"with --token-file or --tls-ca, {way_out}"
        )
    if settings.client_listen and (needs_certificates or not _is_local(settings.client_listen)):
        raise UsageError(
            f"--client-listen {settings.client_listen} asks for no certificate, so anybody who can reach it {harm}; "
            f"require a token with --token-file, {way_out}"
        )


def _is_local(address: str) -> bool:
    """Whether only programs on this machine can reach a server that listens on `address`."""
    return address.startswith(("unix:", "unix-abstract:")) or (is_loopback(address) and not is_wildcard(address))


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
        await self._check("client", self._client_refusal(context) or self._store_refusal(context), context)

    async def admit_to_store(self, context: Any) -> None:
        """Like `admit_client`, but also aborts the call while the node has no store to name to the client."""
        await self.admit_client(context)
        if problem := self._node.founding.problem:
            await context.abort(grpc.StatusCode.UNAVAILABLE, f"it {problem}")

    async def admit_operator(self, context: Any) -> None:
        """Aborts the call unless the caller has the credentials of a node.

        Operators need these credentials because whoever can add a node can obtain the whole log.
        """
        refusal = self._client_refusal(context) or self._certificate_refusal(context) or self._store_refusal(context)
        await self._check("client", refusal, context)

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

    def _store_refusal(self, context: Any) -> Refusal | None:
        """Returns a refusal if the caller names the store that it means, and this node belongs to another one."""
        meant = dict(context.invocation_metadata() or ()).get(STORE)
        own = self._node.founding.store if self._node.is_started else ""
        if meant and own and meant != own:
            return grpc.StatusCode.FAILED_PRECONDITION, f"this node belongs to store {own}, not to store {meant}"
        return None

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
        if problem := self._other_settings(metadata):
            return self._misfit(problem, context)
        if not node.is_started:
            return _NOT_STARTED
        greeting = Greeting.from_metadata(metadata)
        is_other_node = is_possible and int(sender) != settings.id
        if is_other_node and (refusal := self._former_member_refusal(int(sender), greeting, context)):
            return refusal
        if to in self._predecessors():  # the caller has yet to read of the replacement in its log
            return grpc.StatusCode.UNAVAILABLE, f"node {settings.id} has replaced node {to}"
        if not is_other_node:
            problem = f"node {sender!r} is no peer of node {settings.id} in a cluster of {settings.founding_size}"
            return self._misfit(problem, context)
        if self.is_twin(int(sender), metadata.get("run")):
            problem = f"another process answers at the address of node {sender}: the caller may be a copy of it"
            return self._misfit(problem, context)
        node.founding.meet(int(sender), greeting)
        return int(sender)

    def _other_settings(self, metadata: dict[str, Any]) -> str:
        """Returns how the caller's settings contradict those of this node, or "" if they agree."""
        settings = self._settings
        if metadata.get("cluster") != settings.cluster:
            return f"this is a node of cluster {settings.cluster!r}, not of {metadata.get('cluster')!r}"
        if metadata.get("nodes") != str(settings.founding_size):
            return f"this cluster has {settings.founding_size} nodes, the caller's {metadata.get('nodes')} (--peers)"
        if metadata.get("election") != settings.timing.text:
            timeouts = f"{settings.timing.text} s, the caller's {metadata.get('election')}"
            return f"node {settings.id}'s election timeout is {timeouts} (--election)"
        to = str(metadata.get("to", ""))
        if to != str(settings.id) and to not in self._predecessors():
            return f"this is node {settings.id}, not {to}: the caller's list of peers differs, or --id is wrong"
        return ""

    def _predecessors(self) -> list[str]:
        """Returns the ids of the nodes that this node has replaced: the earlier ones with the same address."""
        own_id, peers = self._settings.id, self._settings.peers
        return [str(node) for node in range(own_id) if peers[node] == peers[own_id]]

    def _former_member_refusal(self, sender: int, greeting: Greeting, context: Any) -> Refusal | None:
        """Returns a refusal if the caller's directory does not fit this node's, or if the caller was removed."""
        node = self._node
        if objection := node.founding.objection(sender, greeting):
            if node.seen.knows_otherwise(sender, greeting.directory):
                context.set_trailing_metadata((("lost-says", node.seen.record.directory),))
            return self._misfit(objection, context)
        if node.members.committed.has_removed(sender):
            return grpc.StatusCode.NOT_FOUND, REMOVED.format(sender)
        return None

    def _misfit(self, problem: str, context: Any) -> Refusal:
        """Warns of a peer that does not fit into this cluster, and returns the refusal for it."""
        self._warnings.warn(f"refused a peer at {host_of(context)}: {problem}")
        return grpc.StatusCode.FAILED_PRECONDITION, problem
