"""Says in a verdict's words which servers have failed to apply a command in time."""

from __future__ import annotations

from collections.abc import Sequence

from tester.base.text import listed


def who_failed_to_apply(index: int, have: Sequence[int], lack: Sequence[int], *, needed: int, limit: str) -> str:
    """Describes a wait in which `needed` servers had to apply `index` within `limit`, such as "10 s".

    Args:
        have: the servers that have applied the index.
        lack: the reachable servers that have not.
    """
    if len(have) >= needed:  # they did so after the test's last look
        return f"{servers_named(have)} applied index {index} too late (expected within {limit})"
    expected = f"expected {needed} server" if needed == 1 else f"expected {needed} servers"
    if not have:
        return f"no server applied index {index} within {limit} ({expected})"
    if not lack:
        return f"only {servers_named(have)} applied index {index} within {limit} ({expected})"
    return (
        f"{servers_named(lack)} did not apply index {index} within {limit}, but {servers_named(have)} did ({expected})"
    )


def servers_named(servers: Sequence[int]) -> str:
    return f"server {servers[0]}" if len(servers) == 1 else f"servers {listed(servers)}"
