"""gRPC: what a node sends to its peers, and what it answers to peers and clients.

`links.py` has the streams to the peers, which are the `Transport` of a node on a network. `server.py` listens, and
passes each call to `peers.py` or `clients.py`.

Within `kvraft.service`, this folder may import only the client library and the layers from `node` down.
"""
