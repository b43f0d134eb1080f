"""A node of the service with a planted mistake, to test verdicts. The variable BROKEN_NODE names the mistake.

forgets   acknowledges the put of every 7th version of a key without doing it
stale     answers gets from its own store, whether it leads or not
"""

from __future__ import annotations

import os
import sys

from kvraft.rpc import Err, PutArgs, PutReply
from kvraft.service import Node, Operation
from kvraft.service.node.service_store import ServiceStore
from kvraft.service.scenarios import faulty_node as program

_put, _submit = ServiceStore.put, Node.submit


def _forgets(self: ServiceStore, args: PutArgs) -> PutReply:
    return PutReply(Err.OK) if args.version % 7 == 6 else _put(self, args)


def _stale(self: Node, operation: Operation) -> None:
    if operation.value is not None or operation.reads == "log":
        _submit(self, operation)
    else:
        self.intake.under_way += 1
        self._finish(operation, self._do(operation))


if __name__ == "__main__":
    if os.environ["BROKEN_NODE"] == "forgets":
        ServiceStore.put = _forgets  # type: ignore[method-assign]
    else:
        Node.submit = _stale  # type: ignore[method-assign]
    sys.exit(program.main(sys.argv[1]))
