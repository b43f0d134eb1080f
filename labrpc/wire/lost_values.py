"""Warns of a value that a dataclass loses when it is encoded, because its attribute lacks an annotation.

    @dataclass
    class Task:
        reduces = 0     no field: after `task.reduces = 3`, the receiver still reads 0

Such an attribute may also be a constant, so the warning comes only when an instance has a value of its own.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from labrpc.base import context


def unannotated_attributes(cls: type) -> list[str]:
    """Returns the attributes of a dataclass that look like fields with a default value, but are no fields."""
    declared = getattr(cls, "__dataclass_fields__", None)
    if declared is None or hasattr(cls, "__post_init__"):  # that method may compute them again for the receiver
        return []
    return [name for base in cls.__mro__ for name, value in vars(base).items() if _is_data(name, value, declared)]


def _is_data(name: str, value: object, declared: dict[str, Any]) -> bool:
    is_method = callable(value) or hasattr(type(value), "__get__")
    return not (name.startswith("_") or name in declared or is_method)


def with_warnings(read: Callable[..., Any], attributes: list[str]) -> Callable[..., Any]:
    """Wraps `read`, whose first argument is a message or a list of them, so that it warns of lost `attributes`."""

    def read_and_warn(value: Any, *args: Any) -> Any:
        if (host := context.here()) is not None:
            for message in value if type(value) is list else [value]:
                _warn(host, message, attributes)
        return read(value, *args)

    return read_and_warn


def _warn(host: context.Environment, message: object, attributes: list[str]) -> None:
    own_values = getattr(message, "__dict__", {})
    for name in attributes:
        if name in own_values:
            host.warn_of_lost_value(
                f"{type(message).__name__}.{name} has no annotation, so it is not a field, and its value is lost when "
                f"the message is sent or saved; declare it as `{name}: TYPE = …`"
            )
