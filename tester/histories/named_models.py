"""The models that files and the command line refer to by name, and how their operations are written as JSON.

    kv            {"op": "get", "key": "x"}                                    {"err": "OK", "value": "a", "version": 1}
                  {"op": "put", "key": "x", "value": "a", "version": 0}        {"err": "OK"}
    txn-kv        the same, and {"op": "commit", "expected": [["x", 1]], "writes": [["x", "b"]]}  {"err": "COMMITTED"}
    register      {"op": "read"}                                               {"value": 3}
                  {"op": "write", "value": 3}                                  {}
    cas-register  the same, and {"op": "cas", "expected": 3, "value": 4}       {"ok": true}
    string-kv     {"op": "get", "key": "x"}                                    {"value": "ab"}
                  {"op": "put", "key": "x", "value": "a"}, and "append"        {}
    set, counter  {"op": "add", "value": 3}                                    {}
                  {"op": "read"}                                               {"value": [3]}, {"value": 3}
    queue         {"op": "enqueue", "value": 3}, {"op": "dequeue"}             {}, {"value": 3}
    mutex         {"op": "acquire"}, {"op": "release"}                         {}
    etcd, consul  as cas-register; consul expects a version                    the same, and maybe a "version"
    multi-register  {"op": "txn", "value": [["read", "x", null]]}              {"value": [["read", "x", 3]]}

The inputs are on the left, the outputs on the right. `err` is OK, NO_KEY, VERSION or MAYBE, and for a commit
COMMITTED, STALE or CONFLICT. Registers hold numbers, strings, true, false or null, and null at first. If there are
several registers, their operations have a "key". The strings of string-kv are "" at first.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import MISSING, dataclass, fields
from typing import Any, Final

from tester.base.text import listed, short_repr
from tester.porcupine import (
    KvInput,
    KvOutput,
    Model,
    RegisterInput,
    RegisterOutput,
    Reply,
    Request,
    StringKvInput,
    StringKvOutput,
    TxnInput,
    cas_register_model,
    consul_model,
    counter_model,
    etcd_model,
    kv_model,
    multi_register_model,
    mutex_model,
    queue_model,
    register_model,
    set_model,
    string_kv_model,
    transaction_model,
)

_MOST_SHOWN: Final = 60
_STRING: Final = (str,)
_INTEGER: Final = (int,)
_BOOLEAN: Final = (bool,)
_LIST: Final = (list, tuple)
_SCALAR: Final = (str, int, float, bool, type(None))
_NAMES: Final[Mapping[tuple[type, ...], str]] = {
    _STRING: "a string",
    _INTEGER: "an integer",
    _BOOLEAN: "true or false",
    _LIST: "an array",
}

type _Fields = Mapping[str, tuple[type, ...]]
"""Maps a field's name to its allowed types. A field whose name ends in `?` is optional."""


@dataclass(frozen=True, slots=True)
class KnownModel:
    """A model that files and the command line can refer to by name, with the JSON format of its operations.

    Attributes:
        title: a short description of the object that is modelled.
        make: creates the model. If `begins` is set, it takes an initial value as an optional argument.
        ops: for each op, (the fields of its input besides `op`, the fields of its output).
        begins: the default initial value, in EDN; "" if the initial value cannot be changed.
    """

    name: str
    title: str
    make: Callable[..., Model]
    input_type: type[Any]
    output_type: type[Any]
    ops: Mapping[str, tuple[_Fields, _Fields]]
    begins: str = ""

    def input_of(self, written: Any) -> Any:
        """Converts a JSON object to the model's input.

        Raises:
            ValueError: the object is not an input of this model. The message says what is wrong.
        """
        op = written.get("op") if isinstance(written, dict) else None
        if not isinstance(op, str) or op not in self.ops:
            known = " or ".join(f'"{name}"' for name in self.ops)
            shown = short_repr(written, _MOST_SHOWN)
            raise ValueError(f"input {shown} of model {self.name} is not an object with the op {known}")
        values = {name: value for name, value in written.items() if name != "op"}
        return self.input_type(op=op, **_checked(f"input of {op}", values, self.ops[op][0]))

    def output_of(self, input: Any, written: Any) -> Any:
        """Converts a JSON object to the output of the operation `input`. Raises `ValueError` like `input_of`."""
        if not isinstance(written, dict):
            shown = short_repr(written, _MOST_SHOWN)
            raise ValueError(f"output {shown} of {input.op} is not an object; without a result it is {{}}")
        return self.output_type(**_checked(f"output of {input.op}", written, self.ops[input.op][1]))

    def write_input(self, input: Any) -> dict[str, Any]:
        """Converts an input to a JSON object.

        Raises:
            ValueError: it is not an input of this model, or JSON cannot represent it.
        """
        if type(input) is not self.input_type or input.op not in self.ops:
            raise ValueError(f"input {short_repr(input, _MOST_SHOWN)} does not fit model {self.name}")
        return {"op": input.op, **_written(f"input of {input.op}", input, self.ops[input.op][0])}

    def write_output(self, input: Any, output: Any) -> dict[str, Any]:
        """Converts the `output` of the operation `input` to a JSON object. Raises `ValueError` like `write_input`.

        `output` may be None if the operation has no result.
        """
        if output is None and all(name.endswith("?") for name in self.ops[input.op][1]):
            return {}
        if type(output) is not self.output_type:
            raise ValueError(f"output {short_repr(output, _MOST_SHOWN)} of {input.op} does not fit model {self.name}")
        return _written(f"output of {input.op}", output, self.ops[input.op][1])


def _checked(what: str, values: dict[str, Any], allowed: _Fields) -> dict[str, Any]:
    types = {name.removesuffix("?"): kinds for name, kinds in allowed.items()}
    for name, value in values.items():
        if name not in types:
            has = ", ".join(f'"{known}"' for known in types) or "none"
            raise ValueError(f'{what} has the field "{name}"; its fields are {has}')
        if type(value) not in types[name]:
            kind = _NAMES.get(types[name], "a number, a string, true, false or null")
            raise ValueError(f'"{name}" of {what} is {short_repr(value, _MOST_SHOWN)}; it must be {kind}')
    missing = [f'"{name}"' for name in allowed if not name.endswith("?") and name not in values]
    if missing:
        raise ValueError(f"{what} lacks {listed(missing)}")
    return {name: _as_tuples(value) for name, value in values.items()}


def _as_tuples(value: Any, levels: int = 2) -> Any:
    return tuple(_as_tuples(item, levels - 1) for item in value) if levels and type(value) is list else value


def _written(what: str, value: Any, allowed: _Fields) -> dict[str, Any]:
    """Returns the `allowed` fields of a dataclass as a dict. Optional fields with their default value are omitted."""
    defaults = {field.name: field.default for field in fields(value) if field.default is not MISSING}
    values = {name.removesuffix("?"): getattr(value, name.removesuffix("?")) for name in allowed}
    optional = {name.removesuffix("?") for name in allowed if name.endswith("?")}
    kept = {name: item for name, item in values.items() if name not in optional or item != defaults.get(name)}
    return _checked(
        what, {name: sorted(raw, key=repr) if type(raw) is frozenset else raw for name, raw in kept.items()}, allowed
    )


_REGISTER_OPS: Final[dict[str, tuple[_Fields, _Fields]]] = {
    "read": ({"key?": _SCALAR}, {"value": _SCALAR}),
    "write": ({"key?": _SCALAR, "value": _SCALAR}, {}),
}
_CAS: Final = ({"key?": _SCALAR, "expected": _SCALAR, "value": _SCALAR}, {"ok": _BOOLEAN})
_FOUND: Final = {"err": _STRING, "value?": _STRING, "version?": _INTEGER}
_KV_OPS: Final[dict[str, tuple[_Fields, _Fields]]] = {
    "get": ({"key": _STRING}, _FOUND),
    "put": ({"key": _STRING, "value": _STRING, "version": _INTEGER}, _FOUND),
}
_KEY: Final = {"key?": _SCALAR}
_READ, _WRITE = _REGISTER_OPS["read"], _REGISTER_OPS["write"]
_VERSIONED_OPS: Final = {
    op: (asked, {**answer, "version?": _INTEGER}) for op, (asked, answer) in {**_REGISTER_OPS, "cas": _CAS}.items()
}

KNOWN_MODELS: Final[Mapping[str, KnownModel]] = {
    known.name: known
    for known in (
        KnownModel(
            "kv",
            "the lab's store: a put names the version that it replaces",
            kv_model,
            KvInput,
            KvOutput,
            _KV_OPS,
        ),
        KnownModel(
            "txn-kv",
            "the same with transactions, which must be strictly serializable",
            transaction_model,
            TxnInput,
            KvOutput,
            {**_KV_OPS, "commit": ({"expected": _LIST, "writes": _LIST}, _FOUND)},
        ),
        KnownModel(
            "register",
            "a value that is read and written",
            register_model,
            RegisterInput,
            RegisterOutput,
            _REGISTER_OPS,
            "nil",
        ),
        KnownModel(
            "cas-register",
            "the same, with compare-and-set",
            cas_register_model,
            RegisterInput,
            RegisterOutput,
            {**_REGISTER_OPS, "cas": _CAS},
            "nil",
        ),
        KnownModel(
            "string-kv",
            "a string that grows by appends",
            string_kv_model,
            StringKvInput,
            StringKvOutput,
            {
                "get": ({"key": _STRING}, {"value": _STRING}),
                "put": ({"key": _STRING, "value": _STRING}, {}),
                "append": ({"key": _STRING, "value": _STRING}, {}),
            },
        ),
        KnownModel(
            "multi-register",
            "transactions over several registers",
            multi_register_model,
            Request,
            Reply,
            {"txn": ({**_KEY, "value": _LIST}, {"value": _LIST})},
            "nil",
        ),
        KnownModel(
            "set", "a set that only grows", set_model, Request, Reply, {"add": _WRITE, "read": (_KEY, {"value": _LIST})}
        ),
        KnownModel("queue", "first in, first out", queue_model, Request, Reply, {"enqueue": _WRITE, "dequeue": _READ}),
        KnownModel("counter", "a sum of integers", counter_model, Request, Reply, {"add": _WRITE, "read": _READ}, "0"),
        KnownModel("mutex", "a lock", mutex_model, Request, Reply, {"acquire": (_KEY, {}), "release": (_KEY, {})}),
        KnownModel(
            "etcd", "[version value]; each change adds 1 to the version", etcd_model, Request, Reply, _VERSIONED_OPS
        ),
        KnownModel(
            "consul",
            "[index value]; indices have gaps, and cas expects one",
            consul_model,
            Request,
            Reply,
            _VERSIONED_OPS,
        ),
    )
}
