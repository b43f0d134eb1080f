"""Clients of the service: `Client` for threads, `AsyncClient` for an event loop.

client.py            Client
background_loop.py   the event loop that runs all Clients of a process, and how threads wait for it
async_client.py      AsyncClient
dispatcher.py        queues gets and puts, handles answers, retries
tasks.py             a client's tasks, which end when the client is closed
neighbours.py        state shared by the AsyncClients of one event loop
watching.py          watches, which fail over to another node
administration.py    membership changes, backup, restore
backup_file.py       the format of backups
route.py             which node to ask, with timeouts and backoff
stream.py            the stream of operations to that node
connections.py       gRPC connections and TLS credentials
forks.py             what works after a fork, and what is refused
green_threads.py     refuses gevent and eventlet
calls.py             a pending operation, and the errors with which it may end
"""

from kvraft.service.client.administration import Member
from kvraft.service.client.async_client import AsyncClient
from kvraft.service.client.calls import Closed, Refused, Unavailable, Watched
from kvraft.service.client.client import Client

__all__ = ["AsyncClient", "Client", "Closed", "Member", "Refused", "Unavailable", "Watched"]
