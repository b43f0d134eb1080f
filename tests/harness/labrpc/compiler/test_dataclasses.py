"""A dataclass on a host behaves like Python's own, even if its methods were copied from an earlier host's class."""

from __future__ import annotations

import contextlib
import io
import sys
from types import ModuleType

import msgspec
import pytest

from labrpc.machine.dataclasses import shared_module
from tests.harness.labrpc.machine.virtual_stdlib.conftest import Run

CLASSES = '''
from __future__ import annotations

import dataclasses
import inspect
from dataclasses import dataclass, field
from typing import ClassVar


@dataclass
class Plain:
    """A point."""

    x: int
    y: int = 2
    name: str | None = None


@dataclass(frozen=True, order=True)
class Frozen:
    term: int = 0
    data: bytes = b""


@dataclass
class WithMethods:
    a: int
    b: bool = True

    def __post_init__(self):
        self.a += 1

    def __repr__(self):
        return f"<{self.a}>"

    @property
    def twice(self):
        return 2 * self.a


@dataclass(eq=False)
class Bare:
    x: int


@dataclass(slots=True)
class Slotted:
    x: int = 1


@dataclass
class OutOfTheOrdinary(Plain):
    count: ClassVar[int] = 5
    parts: list[int] = field(default_factory=list)
    ratio: float = -0.0


def outcome(act):
    try:
        return repr(act())
    except Exception as error:
        return f"{type(error).__name__}: {error}"


for cls, arguments in (
    (Plain, (1,)), (Frozen, (3,)), (WithMethods, (4,)), (Bare, (5,)), (Slotted, ()), (OutOfTheOrdinary, (6,))
):
    one, other = cls(*arguments), cls(*arguments)
    print(cls.__name__, cls.__doc__, cls.__module__ == __name__, inspect.signature(cls), cls.__match_args__)
    print([(f.name, f.type, f.default is dataclasses.MISSING or f.default) for f in dataclasses.fields(cls)])
    print(one == other, one != other, one == 1, outcome(lambda: one < other), outcome(lambda: hash(one) == hash(other)))
    print(outcome(lambda: dataclasses.replace(one, x=9)), outcome(lambda: dataclasses.asdict(one)))
    print(outcome(lambda: setattr(one, "term", 8)), outcome(lambda: delattr(one, "data")), outcome(lambda: cls(z=1)))
    print(one)
    for name, value in sorted(vars(cls).items()):
        if inspect.isfunction(value):
            own = value.__globals__ is globals() or hasattr(value, "__wrapped__")
            print(name, value.__qualname__, value.__module__ == __name__, value.__doc__, value.__annotations__, own)
'''

SPOILT = """
from __future__ import annotations

from dataclasses import dataclass, fields


@dataclass
class Entry:
    term: int
    command: str = "none"


print(Entry(1), Entry.__init__.__defaults__, hasattr(Entry.__init__, "note"), [each.type for each in fields(Entry)])
for each in fields(Entry):
    each.type = eval(each.type)
Entry.__init__.__defaults__ = ("spoilt",)
Entry.__init__.note = "mine"
Entry.__dataclass_fields__.clear()
"""


def test_a_dataclass_behaves_as_in_python_on_every_host(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    module = ModuleType("raft")
    monkeypatch.setitem(sys.modules, module.__name__, module)
    expected = io.StringIO()
    with contextlib.redirect_stdout(expected):
        exec(CLASSES, vars(module))
    for _ in range(3):  # the second and third hosts get copies
        for line, own in zip(run(CLASSES).lines, expected.getvalue().splitlines(), strict=True):
            assert line == own


def test_changing_a_class_on_one_host_affects_no_other(run: Run) -> None:
    first = run(SPOILT).lines
    assert first == ["Entry(term=1, command='none') ('none',) False ['int', 'str']"]
    assert run(SPOILT).lines == first


def test_a_library_of_the_process_sees_the_fields() -> None:
    own = shared_module()
    point = own.make_dataclass("Point", [("x", int), ("y", int, own.field(default=2))])

    assert msgspec.json.encode(point(1)) == b'{"x":1,"y":2}'
    with pytest.raises(msgspec.ValidationError, match="x"):
        msgspec.json.decode(b"{}", type=point)
