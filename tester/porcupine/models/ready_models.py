"""Ready-made models: a versioned key/value store, registers, and a store of strings.

kv_model()             get, put at a version          decides each key without a search, in O(n log n)
register_model()       read, write                    decides many histories without a search, and searches the rest
cas_register_model()   read, write, compare-and-set   like register_model
string_kv_model()      get, put, append               searches each key
"""

from __future__ import annotations

import functools
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any

from tester.porcupine.model import Model, Traits
from tester.porcupine.models.decide_register import decide_register
from tester.porcupine.models.decide_versioned import decide_versioned
from tester.porcupine.models.keyed_requests import misfit, partition_by_key, partition_events_by_key
from tester.porcupine.models.lookahead import RegisterForesight, StringForesight
from tester.porcupine.operation_timeline import Operation

_OBSERVER = Traits(observer=True)
_TOTAL_OBSERVER = Traits(observer=True, total=True)
_BLIND = Traits(total=True, blind=True)
_APPEND = Traits(total=True, restless=True)


# -------------------------------------------------------------- a versioned key/value store


@dataclass(frozen=True, slots=True)
class KvInput:
    """A request to a versioned store.

    Attributes:
        op: "get" or "put".
        value: the value to put.
        version: the version that a put expects the key to have; 0 if the key must not exist.
    """

    op: str
    key: str
    value: str = ""
    version: int = 0


@dataclass(frozen=True, slots=True)
class KvOutput:
    """The answer of a versioned store.

    Attributes:
        err: "OK", or "NO_KEY" if the key does not exist. A put can also end in "VERSION" if the key is at another
            version, and in "MAYBE" if nobody knows whether it took effect or was refused.
        value: the value that a get found.
        version: the version that a get found. It is 1 after the first put.
    """

    err: str
    value: str = ""
    version: int = 0


def kv_model() -> Model:
    """Returns the model of a store with versioned keys. A put names the version that it expects, and raises it by 1.

    A get of a missing key returns NO_KEY. A put is refused if the key is at another version: with NO_KEY if the key is
    missing, else with VERSION. Both are final. For a MAYBE that may take effect after its return, see `with_late_puts`.
    """
    return Model(
        init=lambda: ("", 0),  # a state is (value, version), and a missing key has version 0
        step=_step_kv,
        partition=partition_by_key,
        partition_events=partition_events_by_key,
        describe_operation=_describe_kv,
        describe_state=_describe_kv_state,
        describe_proof=_proof_of_kv,
        validate=_validate_kv,
        decide=lambda operations: decide_versioned(operations, _describe_kv),
        traits=_traits_of_kv,
        aspect=lambda state: state[1],  # the version, because a put can change only a state with the version it names
    )


def _describe_kv_state(state: tuple[str, int]) -> str:
    value, version = state
    return f"{value!r} (version {version})" if version else "no key"


def _step_kv(state: tuple[str, int], input: KvInput, output: KvOutput | None) -> tuple[bool, tuple[str, int]]:
    value, version = state
    err = None if output is None else output.err
    if input.op == "get":
        if output is None:
            return True, state
        if err == "OK":
            return output.version > 0 and output.version == version and output.value == value, state
        return version == 0 and output.version == 0 and output.value == "", state
    if input.version == version:
        return err == "OK" or err is None or err == "MAYBE", (input.value, version + 1)
    if err == "MAYBE" or err is None:
        return True, state
    return err == ("VERSION" if version else "NO_KEY"), state


_MISSING = Traits(observer=True, only_in=("", 0))
_NO_KEY = KvOutput("NO_KEY")


def _traits_of_kv(input: KvInput, output: KvOutput | None) -> Traits:
    if input.op == "get":
        if output is None:
            return _TOTAL_OBSERVER
        if output.err == "OK" and output.version > 0:
            return Traits(observer=True, only_in=(output.value, output.version))
        return _MISSING if output == _NO_KEY else _OBSERVER  # the output is wrong in every state
    err = None if output is None else output.err
    if err == "NO_KEY":
        return _MISSING if input.version else _OBSERVER
    if err == "VERSION":
        return _OBSERVER
    return Traits(total=err != "OK", changes_in=input.version)


def _describe_kv(input: KvInput, output: KvOutput | None) -> str:
    if input.op == "get":
        asked = f"get({input.key!r})"
    else:
        asked = f"put({input.key!r}, {input.value!r}, version {input.version})"
    if output is None:
        return f"{asked} -> ?"
    if input.op == "get" and output.err == "OK":
        return f"{asked} -> {output.value!r} (version {output.version})"
    return f"{asked} -> {output.err}"


def _proof_of_kv(input: KvInput, output: KvOutput) -> str:
    if output.err == "NO_KEY":
        return "the key did not exist"
    if input.op == "get":
        return f"the key had version {output.version} and the value {output.value!r}"
    if output.err == "VERSION":
        return f"the key existed, but its version was not {input.version}"
    return f"it {'made' if output.err == 'OK' else 'had its only chance to make'} version {input.version + 1}"


_GET_ERRS = frozenset(("OK", "NO_KEY"))
_PUT_ERRS = frozenset(("OK", "NO_KEY", "VERSION", "MAYBE"))


def _validate_kv(history: Sequence[Operation]) -> None:
    for index, operation in enumerate(history):
        input, output = operation.input, operation.output
        if type(input) is not KvInput:
            raise misfit(index, operation, f"its input is {input!r}; the model takes a KvInput")
        if output is None:
            if operation.return_time is not None:
                raise misfit(index, operation, "it returned without an output; its output must be a KvOutput")
        elif type(output) is not KvOutput:
            raise misfit(index, operation, f"its output is {output!r}; the model takes a KvOutput")
        if input.op == "get":
            errs = _GET_ERRS
        elif input.op == "put":
            errs = _PUT_ERRS
            if type(input.version) is not int:
                raise misfit(index, operation, f"its version is {input.version!r}; it must be an int")
        else:
            raise misfit(index, operation, f"its op is {input.op!r}; it must be 'get' or 'put'")
        if output is not None:
            if output.err not in errs:
                raise misfit(index, operation, f"its err is {output.err!r}; a {input.op}'s is one of {sorted(errs)}")
            if type(output.version) is not int:
                raise misfit(index, operation, f"it found version {output.version!r}; it must be an int")


# -------------------------------------------------------------- registers


@dataclass(frozen=True, slots=True)
class RegisterInput:
    """A request to a register.

    Attributes:
        op: "read", "write", or "cas", which writes `value` if the register holds `expected`.
        key: names the register, if there are several.
    """

    op: str
    value: Any = None
    expected: Any = None
    key: Hashable = None


@dataclass(frozen=True, slots=True)
class RegisterOutput:
    """The answer of a register.

    Attributes:
        value: the value that a read found.
        ok: whether a cas succeeded.
    """

    value: Any = None
    ok: bool = True


def register_model(initial: Any = None) -> Model:
    """Returns the model of registers with reads and writes. Each register starts with the value `initial`."""
    return _register_model(initial, ("read", "write"))


def cas_register_model(initial: Any = None) -> Model:
    """Returns the model of registers with reads, writes and compare-and-set. Each starts with the value `initial`."""
    return _register_model(initial, ("read", "write", "cas"))


def _register_model(initial: Any, ops: tuple[str, ...]) -> Model:
    return Model(
        init=lambda: initial,
        step=_step_register,
        partition=partition_by_key,
        partition_events=partition_events_by_key,
        describe_operation=_describe_register,
        describe_proof=_proof_of_register,
        validate=lambda history: _validate_register(history, ops),
        decide=lambda operations: decide_register(operations, initial, _describe_register),
        traits=_traits_of_register,
        foresight=RegisterForesight,
    )


def _step_register(state: Any, input: RegisterInput, output: RegisterOutput | None) -> tuple[bool, Any]:
    if input.op == "read":
        return output is None or bool(output.value == state), state
    if input.op == "write":
        return True, input.value
    if input.expected == state:
        return output is None or output.ok, input.value
    return output is None or not output.ok, state


@functools.lru_cache(maxsize=64)  # the registers that need a search have few values
def _traits_of_read(value: Hashable) -> Traits:
    return Traits(observer=True, only_in=value)


def _traits_of_register(input: RegisterInput, output: RegisterOutput | None) -> Traits:
    if input.op == "read":
        return _TOTAL_OBSERVER if output is None else _traits_of_read(output.value)
    if input.op == "write":
        return _BLIND
    same = bool(input.expected == input.value)
    if output is None:
        return _TOTAL_OBSERVER if same else Traits(total=True, changes_in=input.expected)
    if not output.ok:
        return _OBSERVER
    return Traits(observer=same, only_in=input.expected, changes_in=input.expected)


def _describe_register(input: RegisterInput, output: RegisterOutput | None) -> str:
    of = "" if input.key is None else f"{input.key!r}, "
    if input.op == "read":
        found = "?" if output is None else repr(output.value)
        return f"read({of.removesuffix(', ')}) -> {found}"
    if input.op == "write":
        return f"write({of}{input.value!r})" + (" -> ?" if output is None else "")
    done = "?" if output is None else "done" if output.ok else "refused"
    return f"cas({of}{input.expected!r} to {input.value!r}) -> {done}"


def _proof_of_register(input: RegisterInput, output: RegisterOutput) -> str:
    if input.op == "read":
        return f"the register held {output.value!r}"
    if input.op == "write":
        return f"the register was set to {input.value!r}"
    if output.ok:
        return f"the register went from {input.expected!r} to {input.value!r}"
    return f"the register did not hold {input.expected!r}"


def _validate_register(history: Sequence[Operation], ops: tuple[str, ...]) -> None:
    for index, operation in enumerate(history):
        input, output = operation.input, operation.output
        if type(input) is not RegisterInput:
            raise misfit(index, operation, f"its input is {input!r}; the model takes a RegisterInput")
        if input.op not in ops:
            raise misfit(index, operation, f"its op is {input.op!r}; it must be one of {', '.join(ops)}")
        if output is None:
            if operation.return_time is not None and input.op != "write":
                raise misfit(index, operation, "it returned without an output; its output must be a RegisterOutput")
        elif type(output) is not RegisterOutput:
            raise misfit(index, operation, f"its output is {output!r}; the model takes a RegisterOutput")
        elif type(output.ok) is not bool:
            raise misfit(index, operation, f"its output says ok={output.ok!r}; it must be a bool")
        elif not output.ok and input.op != "cas":
            raise misfit(index, operation, f"only a cas can be refused, not a {input.op}")
        try:
            hash((input.value, input.expected, input.key, None if output is None else output.value))
        except TypeError:
            raise misfit(index, operation, "a register's values must be hashable") from None


# -------------------------------------------------------------- a store of strings


@dataclass(frozen=True, slots=True)
class StringKvInput:
    """A request to a store of strings.

    Attributes:
        op: "get", "put", or "append", which adds `value` to the end of the key's string.
    """

    op: str
    key: str
    value: str = ""


@dataclass(frozen=True, slots=True)
class StringKvOutput:
    """The answer of a store of strings: the value that a get found."""

    value: str = ""


def string_kv_model() -> Model:
    """Returns the model of a store of strings with get, put and append. Each string starts empty."""
    return Model(
        init=str,
        step=_step_string,
        partition=partition_by_key,
        partition_events=partition_events_by_key,
        describe_operation=_describe_string,
        describe_proof=_proof_of_string,
        validate=_validate_string,
        traits=_traits_of_string,
        foresight=StringForesight,
    )


def _step_string(state: str, input: StringKvInput, output: StringKvOutput | None) -> tuple[bool, str]:
    if input.op == "get":
        return output is None or output.value == state, state
    if input.op == "put":
        return True, input.value
    return True, state + input.value


def _traits_of_string(input: StringKvInput, output: StringKvOutput | None) -> Traits:
    if input.op == "get":
        return _TOTAL_OBSERVER if output is None else Traits(observer=True, only_in=output.value)
    if input.op == "put":
        return _BLIND
    return _APPEND if input.value else _TOTAL_OBSERVER


def _describe_string(input: StringKvInput, output: StringKvOutput | None) -> str:
    if input.op == "get":
        return f"get({input.key!r}) -> {'?' if output is None else repr(output.value)}"
    return f"{input.op}({input.key!r}, {input.value!r})" + (" -> ?" if output is None else "")


def _proof_of_string(input: StringKvInput, output: StringKvOutput) -> str:
    if input.op == "get":
        return f"the string was {output.value!r}"
    return f"the string {'was set to' if input.op == 'put' else 'grew by'} {input.value!r}"


def _validate_string(history: Sequence[Operation]) -> None:
    for index, operation in enumerate(history):
        input, output = operation.input, operation.output
        if type(input) is not StringKvInput:
            raise misfit(index, operation, f"its input is {input!r}; the model takes a StringKvInput")
        if input.op not in ("get", "put", "append"):
            raise misfit(index, operation, f"its op is {input.op!r}; it must be one of get, put, append")
        if output is None:
            if operation.return_time is not None and input.op == "get":
                raise misfit(index, operation, "it returned without an output; its output must be a StringKvOutput")
        elif type(output) is not StringKvOutput:
            raise misfit(index, operation, f"its output is {output!r}; the model takes a StringKvOutput")
        elif type(output.value) is not str:
            raise misfit(index, operation, f"it found {output.value!r}; values are strings")
        if type(input.value) is not str:
            raise misfit(index, operation, f"its value is {input.value!r}; values are strings")
