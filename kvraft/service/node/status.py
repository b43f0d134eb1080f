"""What a node answers when a client asks for its status."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Any

from kvraft.service import kvraft_pb2 as pb
from labrpc.base.lab_version import lab_version
from raft.raft import Role

if TYPE_CHECKING:
    from kvraft.service.node.node import Node

__all__ = ["status_of"]

VERSION = lab_version()


def status_of(node: Node) -> Any:
    """The state of a node that has started, as a `StatusResponse`."""
    raft, now = node.raft, time.monotonic()
    is_leader = raft.role is Role.LEADER
    peers = [
        pb.PeerStatus(
            id=peer,
            address=node.members.address_of(peer),
            is_connected=peer == node.settings.id or node.transport.is_connected(peer),
            match_index=raft.match_index[peer] if is_leader and peer != node.settings.id else 0,
            silent_seconds=now - raft.answered_at[peer] if is_leader and peer != node.settings.id else 0,
        )
        for peer in raft.membership.members
    ]
    return pb.StatusResponse(
        id=node.settings.id,
        cluster=node.settings.cluster,
        role=raft.role.value,
        term=raft.current_term,
        leader=node.leader_address,
        commit_index=raft.commit_index,
        applied_index=node.store.index,
        last_index=raft.log.last_index,
        snapshot_index=raft.log.last_included_index,
        log_bytes=raft.log.size,
        keys=len(node.store),
        writes=node.writes,
        reads=node.reads,
        saves=node.saves,
        uptime_seconds=now - node.started_at,
        version=VERSION,
        peers=peers,
        members=node.members.as_message(),
    )
