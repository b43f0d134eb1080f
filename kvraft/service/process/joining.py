"""`kvraft serve --join`: a newly added node asks the cluster for its own address and for those of its peers."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from kvraft.service.client import AsyncClient, Refused, Unavailable
from kvraft.service.node.identity import joined_with
from kvraft.service.node.settings import Tls
from labrpc.errors import UsageError

log = logging.getLogger("kvraft")

QUIET_SECONDS, JOIN_SECONDS = 2.0, 60.0


class _JoinRefused(UsageError, Refused):
    """The cluster has refused the joining node. A restart with the same options would be refused again."""


async def join(
    id: int, nodes: Sequence[str], data: Path, cluster: str, token: str | None = None, tls: Tls | None = None
) -> tuple[list[str], int]:
    """Returns the `peers` and `founders` for the `Settings` of the added node `id`.

    At the node's first start they are fetched from one of `nodes`. Later they are read from its directory `data`.

    Raises:
        UsageError: the cluster does not expect a new node `id`, or refuses its credentials; or `data` belongs to
            another node.
        Unavailable: the cluster does not answer.
    """
    if (known := joined_with(data)) is not None:
        if id >= len(known[0]):
            raise UsageError(f"{data} belongs to an earlier node than {id}; a new node needs an empty directory")
        return known
    async with AsyncClient(nodes, token=token) as client:
        if tls is not None:
            client.connections.credentials, client.connections.has_certificate = tls.channel_credentials(), True
        try:
            found = await _members(client)
        except Refused as error:
            raise _JoinRefused(f"--join is refused: {error}") from None
    member = next((node for node in found.members if node.id == id), None)
    if found.cluster != cluster:
        raise UsageError(f"--join leads to cluster {found.cluster!r}, and --cluster says {cluster!r}")
    if member is None:
        raise UsageError(f"node {id} is no member of the cluster; see kvraft member list, or kvraft member add")
    if member.is_voter:
        raise UsageError(
            f"node {id} is a voter, and {data} does not hold its votes and its log. Name its directory; if that is "
            f"lost: kvraft member replace {id} {member.address}"
        )
    return list(found.addresses), found.founders


async def _members(client: AsyncClient) -> Any:
    try:
        return await client.administration.change_members(None, "", QUIET_SECONDS)
    except Unavailable as error:
        log.warning("--join keeps trying for %g s: %s", JOIN_SECONDS, error)
    return await client.administration.change_members(None, "", JOIN_SECONDS)
