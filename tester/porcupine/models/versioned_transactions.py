"""The model of the store with transactions. A history that it finds linearizable is strictly serializable."""

from __future__ import annotations

import reprlib
from collections.abc import Sequence
from contextvars import copy_context

from tester.porcupine.errors import HistoryError
from tester.porcupine.evidence.explain import where
from tester.porcupine.model import Contradiction, Decision, Finding, Model, Traits
from tester.porcupine.models.decide_transactions import analyse, legal_beginning
from tester.porcupine.models.dependency_graph import Anomaly
from tester.porcupine.models.ready_models import KvOutput
from tester.porcupine.models.transaction_effects import ENDINGS, TxnInput, claim_of
from tester.porcupine.operation_timeline import Operation

_SHORT = 500
"""If an illegal history has at most this many operations, the general search finds its partial orders.

That search finds more orders for the HTML page than `legal_beginning` does.
"""

_State = frozenset[tuple[str, tuple[str, int]]]
"""The store as a set of (key, (value, version)) pairs."""


def transaction_model(*, late: float | None = 0) -> Model:
    """Returns the model of versioned keys with gets, puts and commits. Inputs are `TxnInput`, and outputs `KvOutput`.

    A commit may end in CONFLICT only if another operation on one of its keys ran at the same time, or never returned.
    A sequential `step` cannot express that rule, so only `decide` checks it.

    Args:
        late: how long an operation still counts as running after its return, since its requests may be in flight.
            With None, any commit may end in CONFLICT.
    """

    def decide(operations: Sequence[Operation]) -> Decision:
        found = analyse(operations, late)
        if isinstance(found, Anomaly):
            context = copy_context()  # carries the check's deadline
            return Decision(False, lambda: context.run(_finding, operations, found, late))
        return Decision(True, lambda: Finding(found))

    def contradiction(operations: Sequence[Operation]) -> Contradiction | None:
        found = analyse(operations, late)
        if not isinstance(found, Anomaly):
            return None
        return Contradiction(0, found.operations, found.proofs, 0, f"{found.name.capitalize()}:", found.edges)

    return Model(
        init=frozenset,
        step=_step,
        describe_operation=_describe,
        describe_state=lambda state: (
            ", ".join(f"{key!r}: {reprlib.repr(v)} (version {n})" for key, (v, n) in sorted(state)) or "no keys"
        ),
        validate=_validate,
        decide=decide,
        contradiction=contradiction,
        traits=lambda input, output: Traits(observer=not claim_of(input, output).writes),
        property="strictly serializable",
    )


def _step(state: _State, input: TxnInput, output: KvOutput | None) -> tuple[bool, _State]:
    entries, claim = dict(state), claim_of(input, output)
    holds = all(entries.get(key, ("", 0))[1] == version for key, version in claim.versions.items())
    if claim.is_refused:
        return not holds, state
    if not holds or any(entries[key][0] != value for key, value in claim.values.items()):
        return claim.may_be_refused, state
    entries.update({key: (value, claim.versions[key] + 1) for key, value in claim.writes.items()})
    return True, frozenset(entries.items())


def _validate(operations: Sequence[Operation]) -> None:
    for txn in operations:
        if fault := _fault(txn.input, txn.output):
            raise HistoryError(f"the operation of client {txn.client_id} that was called at {txn.call_time} {fault}")


def _fault(input: TxnInput, output: KvOutput | None) -> str:
    if type(input) is not TxnInput or input.op not in ENDINGS or type(output) not in (KvOutput, type(None)):
        return "is not a get, put or commit, with a TxnInput and a KvOutput"
    if output is not None and output.err not in ENDINGS[input.op]:
        return f"ends in {reprlib.repr(output.err)}, not in one of {', '.join(ENDINGS[input.op])}"
    for pairs, kind in ((input.expected, int), (input.writes, str)):
        if any(type(pair) is not tuple or tuple(map(type, pair)) != (str, kind) for pair in pairs):
            return "needs pairs of a key and a version in expected, and of a key and a value in writes"
        if len(dict(pairs)) < len(pairs):
            return "names a key twice"
    unexpected = dict(input.writes).keys() - dict(input.expected).keys()
    return f"writes {min(unexpected)!r} without an expected version" if unexpected else ""


def _describe(input: TxnInput, output: KvOutput | None) -> str:
    ending = "?" if output is None else output.err
    if input.op == "get":
        if output is not None and output.err == "OK":
            ending = f"{reprlib.repr(output.value)} (version {output.version})"
        return f"get({input.key!r}) -> {ending}"
    if input.op == "put":
        return f"put({input.key!r}, {reprlib.repr(input.value)}, version {input.version}) -> {ending}"
    writes = dict(input.writes)
    keys = (
        f"{key!r} at {at}{f' = {reprlib.repr(writes[key])}' if key in writes else ''}" for key, at in input.expected
    )
    return f"commit({', '.join(keys)}) -> {ending}"


def _finding(operations: Sequence[Operation], anomaly: Anomaly, late: float | None) -> Finding:
    answered = [index for index in anomaly.operations if operations[index].return_time is not None]
    order = legal_beginning(operations, late) if len(operations) > _SHORT else []
    return Finding(order, (answered or anomaly.operations)[-1], _explanation(operations, anomaly))


def _explanation(operations: Sequence[Operation], anomaly: Anomaly) -> str:
    text = f"{anomaly.name}; "
    for place, (index, proof) in enumerate(zip(anomaly.operations, anomaly.proofs, strict=True)):
        text += f"{'; ' if place else ''}({place + 1}) " + where(operations[index], _describe) + f": {proof}"
    return text
