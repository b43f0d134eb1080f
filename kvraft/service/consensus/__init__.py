"""Raft as the service runs it: the rules of `raft/` on an event loop, with its log on the disk.

event_raft.py     EventRaft: what is saved, and what is sent to the peers
progress.py       its part for each peer: what is in flight, and how much more may be
elections.py      its parts for elections: the timer, and who leads
read_rounds.py    its part for reads that a round of messages or the lease confirms
catch_up.py       its part for a transfer of leadership: the successor catches up first
timing.py         how long nodes wait for each other
transport.py      Sender: what carries its requests
entry_kinds.py    log entries that hold no operations of clients
memory_log.py     the log in memory, which knows which entries are not on the disk yet
log_store.py      the disk: one fsync for many changes; snapshot files
watched_files.py  which calls of the disk are under way, and whether the directory is still in its place
events.py         Listener: what a node tells those who watch it
"""
