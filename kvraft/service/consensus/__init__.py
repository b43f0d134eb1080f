"""Raft as the service runs it: the rules of `raft/` on an event loop, with its log on the disk.

Start with `event_raft.py`, which adds pre-vote, check-quorum, leases, transfers and changes of membership to the lab's
Raft. `peer_traffic.py` sends its requests, `read_rounds.py` confirms its leadership for reads, and `log_store.py` makes
many changes durable with one fsync.

Within `kvraft.service`, this folder may import only the lowest layer.
"""
