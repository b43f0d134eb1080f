"""Converts the `:f` and `:value` of Jepsen's events to the inputs and outputs of each model."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from tester.histories.edn import text_of
from tester.porcupine import (
    KvInput,
    KvOutput,
    RegisterInput,
    RegisterOutput,
    Reply,
    Request,
    StringKvInput,
    StringKvOutput,
)


class Notation(NamedTuple):
    """How Jepsen writes the operations of one model. The functions raise ValueError for a value of the wrong shape.

    Attributes:
        ops: maps each `:f` to the model's op.
        input_of: builds the model's input from (op, the call's value, key).
        output_of: builds the model's output from (op, the value of the `:ok` event).
        refused: the output of a cas whose comparison failed.
        example: sample operations, each as its `:f` and the value of its completion.
        has_pairs: whether a call's value is a pair even if it has no key. Such a value looks like [key value].
    """

    ops: Mapping[str, str]
    input_of: Callable[[str, Any, Any], Any]
    output_of: Callable[[str, Any], Any]
    example: str
    refused: Any = Reply(ok=False)
    has_pairs: bool = False


def is_pair(value: Any) -> bool:
    return type(value) is tuple and len(value) == 2


def pair(value: Any, shape: str) -> tuple[Any, Any]:
    """Returns `value` if it is a pair, and otherwise raises `ValueError`.

    `shape` names the two parts for the error message, as in "key value".
    """
    if not is_pair(value):
        raise ValueError(f"of {text_of(value)}; it needs [{shape}]")
    return value[0], value[1]


def _register_input(op: str, value: Any, key: Any) -> RegisterInput:
    expected, new = pair(value, "expected new") if op == "cas" else (None, value if op == "write" else None)
    return RegisterInput(op, new, expected, key)


def _register_output(op: str, value: Any) -> RegisterOutput:
    return RegisterOutput(value if op == "read" else None)


def _string(value: Any) -> str:
    if not isinstance(value, str):
        raise ValueError(f"of {text_of(value)}; it needs a string")
    return value


def _string_input(op: str, value: Any, key: Any) -> StringKvInput:
    return StringKvInput(op, "" if key is None else key, "" if op == "get" else _string(value))


def _kv_input(op: str, value: Any, key: Any) -> KvInput:
    version, new = pair(value, "version value") if op == "put" else (0, "")
    return KvInput(op, "" if key is None else key, new, version)


def _kv_output(op: str, value: Any) -> KvOutput:
    if op == "put":
        return KvOutput("OK")
    version, found = (0, "") if value is None else pair(value, "version value")
    return KvOutput("NO_KEY") if not version and found in (None, "") else KvOutput("OK", found, version)


def _request(op: str, value: Any, key: Any) -> Request:
    return Request(op, value if op in ("add", "enqueue") else None, None, key)


def _reply(op: str, value: Any) -> Reply:
    return Reply(value if op in ("read", "dequeue") else None)


def _etcd_input(op: str, value: Any, key: Any) -> Request:
    new = None if op == "read" else pair(value, "version value")[1]
    expected, new = pair(new, "version [expected new]") if op == "cas" else (None, new)
    return Request(op, new, expected, key)


def _versioned_reply(op: str, value: Any) -> Reply:
    version, found = (None, None) if value is None else pair(value, "version value")
    return Reply(found if op == "read" else None, version=version)


def _consul_input(op: str, value: Any, key: Any) -> Request:
    expected, new = pair(value, "index new") if op == "cas" else (None, value if op == "write" else None)
    return Request(op, new, expected, key)


def _steps(value: Any) -> tuple[Any, ...]:
    try:
        return tuple((_REGISTER_OPS[str(op).removeprefix(":")], name, item) for op, name, item in value)
    except TypeError, ValueError, KeyError:
        raise ValueError(f"of {text_of(value)}; it needs steps such as [[:write :x 1] [:read :y nil]]") from None


def _ops(*names: str) -> dict[str, str]:
    return {name: name for name in names}


_REGISTER_OPS: Final = _ops("read", "write") | {"r": "read", "get": "read", "w": "write", "put": "write"}
_CAS_OPS: Final = _REGISTER_OPS | _ops("cas")

NOTATIONS: Final[Mapping[str, Notation]] = {
    "kv": Notation(_ops("get", "put"), _kv_input, _kv_output, ':put [0 "a"]  :get [1 "a"]', has_pairs=True),
    "register": Notation(_REGISTER_OPS, _register_input, _register_output, ":write 3  :read 3"),
    "cas-register": Notation(
        _CAS_OPS, _register_input, _register_output, ":write 3  :cas [3 4]  :read 4", RegisterOutput(ok=False)
    ),
    "string-kv": Notation(
        _ops("get", "put", "append"),
        _string_input,
        lambda op, value: StringKvOutput(_string(value) if op == "get" and value is not None else ""),
        ':put "a"  :append "b"  :get "ab"',
    ),
    "multi-register": Notation(
        dict.fromkeys(("txn", "read", "write"), "txn"),
        lambda op, value, key: Request(op, _steps(value), None, key),
        lambda op, value: Reply(_steps(value)),
        ":txn [[:write :x 1] [:read :y nil]]",
    ),
    "set": Notation(
        _ops("add", "read") | {"final-read": "read"},
        _request,
        lambda op, value: _reply(op, () if value is None else value),
        ":add 1  :add 2  :read #{1 2}",
    ),
    "queue": Notation(
        _ops("enqueue", "dequeue") | {"drain": "dequeue"}, _request, _reply, ":enqueue 1  :dequeue 1  :dequeue nil"
    ),
    "counter": Notation(_ops("add", "read"), _request, _reply, ":add 2  :add -1  :read 1"),
    "mutex": Notation(_ops("acquire", "release"), _request, _reply, ":acquire nil  :release nil"),
    "etcd": Notation(
        _CAS_OPS, _etcd_input, _versioned_reply, ":write [1 7]  :cas [2 [7 8]]  :read [2 8]", has_pairs=True
    ),
    "consul": Notation(
        _CAS_OPS,
        _consul_input,
        lambda op, value: _versioned_reply(op, value if op == "read" else None),
        ":write 7  :read [15 7]  :cas [15 8]",
    ),
}
