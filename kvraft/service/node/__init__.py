"""One node of the service: it batches operations, applies what is committed, answers gets and takes snapshots.

Start with `node.py`, which leads from an operation to a log entry, and from a committed entry to the answers.
`admission_control.py` and `budget.py` protect the node from overload, and `health.py` from a failing disk.
`identity.py` and `seen.py` keep a node with a lost or copied directory from harming its cluster, and `founding.py`
keeps it from founding another store.

Within `kvraft.service`, this folder may import only the layers from `consensus` down.
"""

from kvraft.service.node.node import Node, Transport
from kvraft.service.node.operations import Operation

__all__ = ["Node", "Operation", "Transport"]
