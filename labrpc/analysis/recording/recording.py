"""The recorded data of a run. Times are ns since the run began. A site is a `file:line` in the code under test."""

from __future__ import annotations

from typing import Literal

from msgspec import Struct

__all__ = ["Change", "ListEdit", "Origin", "Recording"]


class Origin(Struct, array_like=True, gc=False):
    """Where a thread of the code under test was when it did something.

    Attributes:
        stack: the sites of its calls, the innermost first.
        trail: the index of the incarnation's trail in `Recorder.trails`.
        step: the length of that trail at the time.
    """

    at: int
    host: str
    thread: str
    stack: tuple[str, ...]
    trail: int
    step: int


class ListEdit(Struct, array_like=True, gc=False):
    """How a list has changed. Its items before position `first` are the same as before."""

    first: int
    old_length: int
    new_length: int


class Change(Struct, array_like=True, gc=False):
    """A change of one field.

    Attributes:
        field: a name such as `Raft.current_term`. "" means that the host has stopped, and all its fields are gone.
        value: the new value as text, possibly shortened. None means that the field was deleted.
        items: the changes within the value, such as `next_index[1] = 4`; "" if the whole value was replaced.
        edit: is set if the field is a list whose own items have changed. Version 0.7.0 did not record it.
    """

    origin: Origin
    field: str
    value: str | None
    items: str
    edit: ListEdit | None = None

    @property
    def text(self) -> str:
        name = self.field.rpartition(".")[2]
        return self.items or (f"{name} is gone" if self.value is None else f"{name} = {self.value}")


class Recording(Struct):
    """The recording of one cluster's run.

    Attributes:
        changes: the changes of all fields, in order for each host.
        origins: by event number in the journal, the code that created the event's message or value, or called its save.
        sources: the text of each file under test, by its short path.
        begin: when the recording starts. A field that exists by then is first recorded with its value at that time.
    """

    changes: list[Change] = []
    origins: dict[int, Origin] = {}
    sources: dict[str, str] = {}
    begin: int = 0
    version: Literal[1] = 1
