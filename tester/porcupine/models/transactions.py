"""The model of transactions over several registers. For this model, linearizable means strictly serializable."""

from __future__ import annotations

from typing import Any

from tester.porcupine.model import Model, Traits
from tester.porcupine.models.keyed_requests import Reply, Request, request_model


def multi_register_model(initial: Any = None) -> Model:
    """Returns the model of transactions over several registers. Each register starts with the value `initial`.

    A transaction is `Request("txn", (("write", "x", 1), ("read", "y", None)))`. Its `Reply` has the same steps, with
    the values that were read.
    """

    def step(state: frozenset[Any], input: Request, output: Reply | None) -> tuple[bool, frozenset[Any]]:
        values = dict(state)
        for op, name, value in (output or input).value:
            if op == "write":
                values[name] = value
            elif output is not None and values.get(name, initial) != value:
                return False, state
        return True, frozenset(values.items())

    return request_model(
        ("txn",),
        _fault,
        init=frozenset,
        step=step,
        describe_operation=_describe,
        describe_state=lambda state: "{" + ", ".join(sorted(f"{name!r}: {value!r}" for name, value in state)) + "}",
        describe_proof=lambda input, output: "all of this happened at one instant",
        traits=lambda input, _: Traits(observer=all(op == "read" for op, _, _ in input.value)),
    )


def _fault(input: Request, output: Reply | None) -> str:
    asked = []
    for steps in (input.value, (output or input).value):
        if type(steps) is not tuple or not all(
            type(step) is tuple and step[:-2] in (("read",), ("write",)) for step in steps
        ):
            return f"its steps are {steps!r}; each must be a read or a write, with a register and a value"
        asked.append([step[:2] if step[0] == "read" else step for step in steps])
    return "" if asked[0] == asked[1] else "the steps in its answer differ from those in its request"


def _describe(input: Request, output: Reply | None) -> str:
    return "; ".join(
        f"write({name!r}, {value!r})" if op == "write" else f"read({name!r}) -> {repr(value) if output else '?'}"
        for op, name, value in (output or input).value
    )
