"""Asks the only node of a new cluster to found its store, for an operator or for a command that started the node."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Mapping, Sequence
from typing import Any

from kvraft.service.client import Client, Refused, Unavailable
from kvraft.service.process.survey import Survey
from labrpc.errors import UsageError

STATUS_SECONDS = 2.0


def found_on_request(client: Client, addresses: Sequence[str], store: str, timeout: float) -> bool:
    """Founds `store` on the node among `addresses` that waits for it. Returns False if the store exists already.

    Raises:
        UsageError: `store` is empty. The message has the node's own words, and so the command that it waits for.
        Refused: no node waits to found this store, or one of the nodes belongs to another store.
        Unavailable: no node answers within `timeout` seconds.
    """
    answers = statuses_of(client, addresses, timeout)
    if store and any(status.store == store for status in answers.values()):
        return False
    for address, status in answers.items():
        # The waiting node may be a former member of that store, whose directory is gone.
        if status.store or status.term:
            name = f"store {status.store}" if status.store else "a store"
            raise Refused(
                f"{address} already belongs to {name}, so nothing was founded; if you do want a second store, name "
                f"only its node in --nodes"
            )
    waiting = [address for address, status in answers.items() if status.new_store]
    if not waiting:
        raise Refused("none of these nodes waits for kvraft init, which is only for a new cluster of one node")
    address = next((address for address in waiting if answers[address].new_store == store), waiting[0])
    if not store:
        raise UsageError(f"the store's ID is missing; {address} says that {answers[address].problem}")
    client.init(address, store, timeout=timeout)
    return True


def found_own_store(client: Client, status_by_address: Mapping[str, Any]) -> None:
    """Founds the store of a node that waits for that. Only for nodes that the caller has started as a new cluster.

    If the node does not answer, the caller finds it still waiting, and calls this again.
    """
    for address, status in status_by_address.items():
        if status.new_store:
            with contextlib.suppress(Unavailable):
                client.init(address, status.new_store)


def statuses_of(client: Client, addresses: Sequence[str], timeout: float) -> dict[str, Any]:
    """Returns the status of each node that answers, as soon as one does. The node may still be starting."""
    deadline = time.monotonic() + timeout
    while not (survey := Survey(client, addresses, STATUS_SECONDS)).answers:
        if time.monotonic() > deadline:
            raise Unavailable("; ".join(map(str, survey.errors.values())))
        time.sleep(0.1)
    return survey.answers
