"""What is recorded of a run. Times are ns of the run, and a site is `file:line` of the code under test."""

from __future__ import annotations

from typing import Literal

from msgspec import Struct

__all__ = ["Change", "Origin", "Recording"]


class Origin(Struct, array_like=True, gc=False):
    """Where a thread of the code under test was when it did something.

    Attributes:
        stack: the sites of its calls, the innermost first.
        trail, step: the index of its incarnation in `Recorder.trails`, and the length of that trail at the time.
    """

    at: int
    host: str
    thread: str
    stack: tuple[str, ...]
    trail: int
    step: int


class Change(Struct, array_like=True, gc=False):
    """A field has got a new value.

    Attributes:
        field: such as `Raft.current_term`; "": the host has stopped, and all its fields are gone.
        value: as text, which may be shortened; None: the field is gone.
        items: what has changed within the value, such as `next_index[1] = 4`; "" if it is new as a whole.
    """

    origin: Origin
    field: str
    value: str | None
    items: str

    @property
    def text(self) -> str:
        """What it did, such as `voted_for = 2`."""
        name = self.field.rpartition(".")[2]
        return self.items or (f"{name} is gone" if self.value is None else f"{name} = {self.value}")


class Recording(Struct):
    """One cluster's run.

    Attributes:
        changes: the changes of all fields, in order for each host.
        origins: the number of an event in the journal -> where its message or value was made, or its save was called.
        sources: short path -> text, of the files under test.
        begin: nothing is recorded before this time. Fields that are older begin with the value that they had then.
    """

    changes: list[Change] = []
    origins: dict[int, Origin] = {}
    sources: dict[str, str] = {}
    begin: int = 0
    version: Literal[1] = 1
