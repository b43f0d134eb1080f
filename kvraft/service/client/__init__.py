"""Clients of the service: `Client` for threads, `AsyncClient` for an event loop.

    Client --background_loop.py--> AsyncClient --dispatcher.py--> stream.py --> the node that route.py chooses

Start with `async_client.py`. Watches are in `watching.py`, and changes of members and backups in `administration.py`.
All of them ask `store_identity.py` before they use a node.

Within `kvraft.service`, this folder may import only `client_metrics`, `net` and the layers from `node` down.
"""

from kvraft.service.client.administration import Member
from kvraft.service.client.async_client import AsyncClient
from kvraft.service.client.calls import Closed, Refused, Unavailable, Watched, WrongStore
from kvraft.service.client.client import Client

__all__ = ["AsyncClient", "Client", "Closed", "Member", "Refused", "Unavailable", "Watched", "WrongStore"]
