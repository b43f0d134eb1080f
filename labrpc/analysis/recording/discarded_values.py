"""Decides from the value that a statement discards whether that statement has had no effect."""

from __future__ import annotations

from types import BuiltinFunctionType, FunctionType, MethodType
from typing import NamedTuple, assert_never

from labrpc.analysis.recording.plain_values import OBJECT, TOOL, PlainValues
from labrpc.analysis.recording.recording import Origin
from labrpc.compiler.idle_statements import Slip


class IdleStatement(NamedTuple):
    """A statement without effect. `origin` is its latest execution, and `reason` is the text of its `Slip`."""

    origin: Origin
    reason: str


def confirms(value: object, slip: Slip, called_name: str, values: PlainValues) -> bool:
    """Whether a `Candidate` that has discarded `value` cannot have been meant as it is written."""
    cls = type(value)
    match slip:
        case Slip.UNCALLED:
            return cls in (FunctionType, MethodType, BuiltinFunctionType)
        case Slip.COMPARISON:
            return cls is bool
        case Slip.VALUE:  # an overloaded operator that acts returns its own object, or nothing
            return value is not None and values.kind(value) not in (OBJECT, TOOL)
        case Slip.OBJECT:  # any other constructor may start a thread, or register its object somewhere
            is_a_thread = cls.__name__ in ("Thread", "Timer") and values.kind(value) == TOOL
            has_generated_init = getattr(vars(cls).get("__dataclass_params__"), "init", False)
            is_only_data = has_generated_init and not hasattr(cls, "__post_init__")
            return cls.__name__ == called_name and (is_a_thread or is_only_data)
        case Slip.LOCAL | Slip.CAPTURE:
            return True
        case unknown:
            assert_never(unknown)
