"""gRPC: what a node sends to its peers, and what it answers to peers and clients.

links.py            streams to the peers: the `Transport` of a node on a network
server.py           Server: the port, TLS, health, reflection
peers.py            service Raft: requests and snapshots of the peers
clients.py          service KV: gets, puts, watches, status
callers.py          charges each call to the memory budget; disconnects a caller that does not read
pauses.py           the longest pause of the event loop
readiness.py        whether the node serves: for health checks, watches and status
administration.py   changes of members, backup, restore
channels.py         options of connections, and advice when one fails
listening.py        why an address cannot be listened on
outages.py          logs a lasting failure to reach a peer, and its end
warnings.py         warnings that are logged once an hour
authentication.py   who may call
streams.py          tracks open streams, and queues the replies on a peer's stream
"""
