"""Changes the membership as an operator would: removes nodes, adds nodes, and waits until the new ones vote.

Only one fault at a time changes the members. Losing a second disk before the first is replaced could lose the majority.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Iterator

from kvraft.service.client import Client, Member, Refused, Unavailable
from kvraft.service.scenarios.nodes import Nodes
from labrpc.errors import HarnessError

CHANGE_SECONDS = 60.0
"""How long a membership change is retried. Other faults may block it for a while."""


@contextlib.contextmanager
def lost(nodes: Nodes, place: int) -> Iterator[None]:
    """Destroys a node, and replaces it with a new member after the block. Raises HarnessError on a timeout."""
    with nodes.changing:
        member = nodes.retire(place)
        nodes.destroy(place)
        try:
            yield
        finally:
            _add(nodes, [place], instead_of=member)


@contextlib.contextmanager
def removed(nodes: Nodes, places: list[int]) -> Iterator[None]:
    """Removes nodes from the cluster but leaves them running. After the block, replaces them with new members.

    Raises:
        HarnessError: a change has timed out.
    """
    with nodes.changing:
        for place in places:
            _change(nodes, nodes.retire(place), "")
        try:
            yield
        finally:
            for place in places:
                nodes.destroy(place)
            _add(nodes, places)


def _add(nodes: Nodes, places: list[int], instead_of: int | None = None) -> None:
    for place in places:
        address = nodes.addresses[place]
        nodes.ids[place] = next(node.id for node in _change(nodes, instead_of, address) if node.address == address)
        nodes.start(place)
    _until(lambda: all(nodes.seen[place].commit and nodes.seen[place].is_voter for place in places))


def _change(nodes: Nodes, remove: int | None, add: str) -> list[Member]:
    deadline = time.monotonic() + CHANGE_SECONDS
    with Client(nodes.addresses) as client:
        while True:
            try:
                return client.change_members(remove=remove, add=add)
            except (Unavailable, Refused) as error:
                if time.monotonic() > deadline:
                    raise HarnessError(f"the members did not change within {CHANGE_SECONDS:g} s: {error}") from None
                time.sleep(0.1)


def _until(all_vote: Callable[[], bool]) -> None:
    deadline = time.monotonic() + CHANGE_SECONDS
    while not all_vote():
        if time.monotonic() > deadline:
            raise HarnessError(f"a new member is still not a voter after {CHANGE_SECONDS:g} s")
        time.sleep(0.02)
