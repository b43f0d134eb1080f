"""Raft as the service runs it: the rules of `raft/` on an event loop, with its log on the disk.

event_raft.py     EventRaft: the lab's Raft with pre-vote, check-quorum, leases, transfers and changes of membership
membership.py     who belongs to the cluster, and how the log says so
messages.py       the messages that the lab's Raft lacks
peer_traffic.py   sends requests to the peers, and passes their replies to Raft
progress.py       the requests in flight to one peer, and how many more may be sent
elections.py      the election timer, and the record of who leads
read_rounds.py    confirms leadership for reads, by a round of messages or by the lease
catch_up.py       lets the successor catch up before a transfer of leadership
timing.py         how long nodes wait for each other
transport.py      Sender: the interface through which Raft sends requests
entry_kinds.py    log entries that hold no operations of clients
memory_log.py     the log in memory, which tracks the entries that are not on the disk yet
log_store.py      the disk: one fsync for many changes; snapshot files
watched_files.py  tracks file system calls under way, and detects a lost directory or log
events.py         Listener: the events that a node reports to its observers
"""
