"""Checks whether a history of concurrent operations is linearizable.

    history --checker.py--> partitions, one for each key --> the model's own decision, if it has one (models/)
                                                             otherwise a search (search/)
                                                                 |
    one HTML page <--visualize.py-- evidence/ <------------------+   an order, or the reason why there is none

`model.py` says how to write a model of your own.

One client writes to a register, and another one then still reads the old value:

    >>> from tester.porcupine import *
    >>> history = [
    ...     Operation("a", RegisterInput("write", 1), 0.0, RegisterOutput(), 1.0),
    ...     Operation("b", RegisterInput("read"), 2.0, RegisterOutput(None), 3.0),
    ... ]
    >>> check_operations(register_model(), history)
    <CheckResult.ILLEGAL: 'illegal'>

`check_operations_verbose` also explains the verdict. Without a timeout, the result is never UNKNOWN.

The layers are, from the top: `checker` and `visualize`; `models` and `search`; `evidence`; and the other modules. The
library imports nothing else from this project, except that `visualize` builds its page with `tester.base.pages`.
"""

from tester.porcupine.checker import check_events, check_events_verbose, check_operations, check_operations_verbose
from tester.porcupine.errors import HistoryError, ModelError
from tester.porcupine.evidence.linearization_info import LinearizationInfo, verify_linearization
from tester.porcupine.model import (
    ANY_STATE,
    CheckResult,
    Contradiction,
    Decision,
    Event,
    EventKind,
    Finding,
    Foresight,
    Model,
    NondeterministicModel,
    Traits,
)
from tester.porcupine.models.counters import counter_model
from tester.porcupine.models.keyed_requests import Reply, Request
from tester.porcupine.models.late_puts import with_late_puts
from tester.porcupine.models.mutexes import mutex_model
from tester.porcupine.models.queues import queue_model
from tester.porcupine.models.ready_models import (
    KvInput,
    KvOutput,
    RegisterInput,
    RegisterOutput,
    StringKvInput,
    StringKvOutput,
    cas_register_model,
    kv_model,
    register_model,
    string_kv_model,
)
from tester.porcupine.models.sets import set_model
from tester.porcupine.models.transaction_effects import TxnInput
from tester.porcupine.models.transactions import multi_register_model
from tester.porcupine.models.versioned_registers import consul_model, etcd_model
from tester.porcupine.models.versioned_transactions import transaction_model
from tester.porcupine.operation_timeline import Operation, Timeline
from tester.porcupine.search.contradiction import find_contradiction
from tester.porcupine.visualize import visualize, visualize_html

__all__ = [
    "ANY_STATE",
    "CheckResult",
    "Contradiction",
    "Decision",
    "Event",
    "EventKind",
    "Finding",
    "Foresight",
    "HistoryError",
    "KvInput",
    "KvOutput",
    "LinearizationInfo",
    "Model",
    "ModelError",
    "NondeterministicModel",
    "Operation",
    "RegisterInput",
    "RegisterOutput",
    "Reply",
    "Request",
    "StringKvInput",
    "StringKvOutput",
    "Timeline",
    "Traits",
    "TxnInput",
    "cas_register_model",
    "check_events",
    "check_events_verbose",
    "check_operations",
    "check_operations_verbose",
    "consul_model",
    "counter_model",
    "etcd_model",
    "find_contradiction",
    "kv_model",
    "multi_register_model",
    "mutex_model",
    "queue_model",
    "register_model",
    "set_model",
    "string_kv_model",
    "transaction_model",
    "verify_linearization",
    "visualize",
    "visualize_html",
    "with_late_puts",
]
