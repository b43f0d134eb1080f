"""One node of the service: it batches operations, applies what is committed, answers gets and takes snapshots.

node.py                Node: from an operation to a log entry, and from a committed entry to the answers
operations.py          an operation as a client asks it, and as a log entry holds it
admission_control.py   whether the node takes an operation, and counts of those that it took and answered
budget.py              the bytes that may wait, and who gives way at the limit
pipeline.py            one client's stream of operations
watches.py             watches and backups, a slice at a time
batch_delay.py         how long the next log entry waits for more operations
reads.py               gets that do not go through the log
snapshots.py           snapshots taken, received and installed
service_store.py       the lab's store, with watchers and snapshots in pieces
health.py              whether writes become durable, and what a sick node does
table.py               its keys in order, and views of one moment
settings.py            how a node is configured
identity.py            the file that says whose a data directory is
seen.py                the file by which a lost log, an emptied directory or a copy shows
stopped_node.py        the store in the directory of a node that does not run
members.py             the members' addresses, and the changes that operators ask for
"""

from kvraft.service.node.node import Node, Transport
from kvraft.service.node.operations import Operation

__all__ = ["Node", "Operation", "Transport"]
