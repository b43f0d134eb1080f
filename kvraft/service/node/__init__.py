"""One node of the service: it batches operations, applies what is committed, answers gets and takes snapshots.

node.py                Node: from an operation to a log entry, and from a committed entry to the answers
operations.py          a client's operation, in memory and in a log entry
admission_control.py   decides whether the node accepts an operation, and counts accepted and answered ones
budget.py              the memory budget for waiting data, and what happens at its limit
pipeline.py            one client's stream of operations
watches.py             watches and backups, a slice at a time
batch_delay.py         how long the next log entry waits for more operations
reads.py               answers gets without a log entry
snapshots.py           takes, receives and installs snapshots
service_store.py       the lab's store, with watchers and snapshots in pieces
health.py              checks that writes become durable, and reacts if they do not
disk_errors.py         the messages for a full or failing disk
table.py               the store's keys in order, with point-in-time views
settings.py            how a node is configured
identity.py            the file that records which node owns a data directory
seen.py                the file that detects a lost log, an emptied directory or a copy
founding.py            keeps a founder with a new directory from voting until it has met all the others
stopped_node.py        reads the store from the directory of a stopped node
members.py             the members' addresses, and the changes that operators ask for
"""

from kvraft.service.node.node import Node, Transport
from kvraft.service.node.operations import Operation

__all__ = ["Node", "Operation", "Transport"]
