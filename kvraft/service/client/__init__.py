"""Clients of the service: `Client` for threads, `AsyncClient` for an event loop.

client.py            Client
background_loop.py   the event loop on which all Clients of a process work, and how threads wait for it
async_client.py      AsyncClient: its queue, its answers, its retries
neighbours.py        what the AsyncClients of one event loop share
watching.py          a watch that goes on at another node
administration.py    changes of members, backup, restore
backup_file.py       the format of backups
route.py             which node to ask, and how patiently
stream.py            the stream of operations to that node
connections.py       gRPC connections and TLS credentials
calls.py             an operation under way, and the errors with which it may end
"""

from kvraft.service.client.administration import Member
from kvraft.service.client.async_client import AsyncClient
from kvraft.service.client.calls import Closed, Refused, Unavailable, Watched
from kvraft.service.client.client import Client

__all__ = ["AsyncClient", "Client", "Closed", "Member", "Refused", "Unavailable", "Watched"]
