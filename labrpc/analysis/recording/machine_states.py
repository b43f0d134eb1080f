"""Records the fields of a service's state machines: after each command, at each snapshot, and after each restore.

A state machine is any object under test with the methods `do_op`, `snapshot` and `restore`.
"""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable, Iterator
from types import FunctionType
from typing import Any, NamedTuple

from msgspec.structs import replace

from labrpc.analysis.recording.plain_values import MAPPING, OBJECT, SEQUENCE
from labrpc.analysis.recording.recording import Change, Origin
from labrpc.analysis.recording.state_copies import State, StateCopier
from labrpc.base.host_names import group_of
from labrpc.virtual.host import Host

_METHODS = "do_op", "snapshot", "restore"
_WORK_PER_COMMAND = 128
"""How many mutable objects may be copied per command, on average.

A larger state is copied only at every 2nd, 4th, 8th, … log index.
"""


class MachineState(NamedTuple):
    """The fields of a state machine at `log_index`, or at an unknown index if that is 0."""

    origin: Origin
    log_index: int
    fields: State


class MachineStates:
    """The recorded states of all state machines in a cluster."""

    def __init__(self) -> None:
        self.written: dict[str, Origin] = {}
        """The fields that `do_op` changes, each with the origin of its last change."""
        self.snapshots: dict[tuple[str, bytes], list[MachineState]] = {}
        """The states from which each snapshot was taken, by (group, snapshot)."""
        self.restores: list[tuple[MachineState, MachineState]] = []
        """For each restore: (the state when the snapshot was taken, the state after the restore)."""
        self.replicas: dict[tuple[str, int, int], list[MachineState]] = {}
        """Each replica's state after a request, by (group, log index, the request's position within the command)."""
        self.held: dict[tuple[str, bytes], int] = {}
        """The log index at which a host last took or restored a snapshot, by (host, snapshot)."""


class MachineTap:
    """Wraps the methods of one host's state machines, to record their state after each call.

    Args:
        origin: returns the running thread's position in the code.
        is_over: returns whether the recording has ended.
    """

    def __init__(
        self,
        host: Host,
        states: MachineStates,
        copier: StateCopier,
        origin: Callable[[], Origin],
        is_over: Callable[[], bool],
    ) -> None:
        self._host, self._states, self._copier, self._origin, self._is_over = host, states, copier, origin, is_over
        self._group = group_of(host.name)
        self._inside: dict[object, str] = {}
        """For each thread, the outermost wrapped method that it is in. Calls nest if state machines are nested."""
        self._requests: dict[int, tuple[object, int, int]] = {}
        """Maps the `id` of each object in an applied command to (object, log index, position in the command).

        The index is 0 if the same object was applied more than once.
        """
        self._offered: list[tuple[int, bytes]] = []
        """The snapshots that were put into `apply_ch`, with their indices."""
        self._index, self._stride, self._has_machines = 0, 1, False
        self.copies_commands = False

    def wrap_classes(self) -> None:
        """Wraps the methods of all loaded state machine classes. Call it once, after the program is imported."""
        bundled = self._host.bundle.modules
        modules = [m for name, m in self._host.loader.modules.items() if name in bundled and bundled[name].is_server]
        classes = {id(v): v for module in modules for v in vars(module).values() if issubclass(type(v), type)}
        machines = [cls for cls in classes.values() if any("do_op" in vars(base) for base in cls.__mro__)]
        methods = [(cls, name, inspect.getattr_static(cls, name, None)) for cls in machines for name in _METHODS]
        for cls, name, method in methods:
            if type(method) is FunctionType and self._host.is_server_file(method.__code__.co_filename):
                setattr(cls, name, self._wrapped(name, method))
                self._has_machines = True

    def on_change(self, change: Change) -> None:
        if self._inside.get(self._host.current) == "do_op":
            self._states.written[change.field] = change.origin

    def on_apply(self, message: object) -> None:
        """Records the log index that an apply message carries.

        For a command, the index is stored for each object inside it, since any of them may be the request that `do_op`
        gets. For a snapshot, the index is stored with the snapshot.
        """
        if not self._has_machines or self._copier.values.kind(message) != OBJECT:
            return
        fields = self._copier.values.contents(message)
        if fields.get("command_valid") is True and type(index := fields.get("command_index")) is int:
            for place, part in enumerate(self._parts(fields.get("command"), 3)):
                self._requests[id(part)] = part, 0 if id(part) in self._requests else index, place
        elif type(fields.get("snapshot")) is bytes and type(fields.get("snapshot_index")) is int:
            self._offered.append((fields["snapshot_index"], fields["snapshot"]))

    def _parts(self, value: Any, depth: int) -> Iterator[object]:
        kind = self._copier.values.kind(value)
        if kind in (OBJECT, SEQUENCE, MAPPING):
            yield value
            if depth:
                contents = value if kind == MAPPING else self._copier.values.contents(value)
                for item in contents if kind == SEQUENCE else dict.values(contents):
                    yield from self._parts(item, depth - 1)

    def _wrapped(self, name: str, method: FunctionType) -> Callable[..., Any]:
        after = {"do_op": self._after_do_op, "snapshot": self._after_snapshot, "restore": self._after_restore}[name]
        code = method.__code__
        site = f"{self._host.short_path(code.co_filename)}:{max(line or 0 for *_, line in code.co_lines())}"

        @functools.wraps(method)
        def recorded(machine: object, /, *args: Any, **kwargs: Any) -> Any:
            thread = self._host.current
            if thread in self._inside or self._is_over() or self._copier.values.kind(machine) != OBJECT:
                return method(machine, *args, **kwargs)
            self._inside[thread] = name
            try:
                result = method(machine, *args, **kwargs)
            finally:
                del self._inside[thread]
            after(machine, next(iter((*args, *kwargs.values())), result), site)
            return result

        return recorded

    def _state(self, machine: object, site: str) -> MachineState:
        origin, work = self._origin(), self._copier.work
        fields = self._copier.deep(machine)
        self._stride = 1 << ((self._copier.work - work) // _WORK_PER_COMMAND).bit_length()
        return MachineState(replace(origin, stack=(site, *origin.stack)), self._index, fields)

    def _after_do_op(self, machine: object, request: object, site: str) -> None:
        _, index, place = self._requests.get(id(request), (None, 0, 0))
        self._index = index or self._index
        if index and self.copies_commands and index % self._stride == 0:
            state, known = self._state(machine, site), self._states.replicas.setdefault((self._group, index, place), [])
            is_same = known and known[0].fields == state.fields
            known.append(state._replace(fields=known[0].fields) if is_same else state)

    def _after_snapshot(self, machine: object, data: object, site: str) -> None:
        if type(data) is bytes:
            self._states.snapshots.setdefault((self._group, data), []).append(self._state(machine, site))
            self._states.held[self._host.name, data] = self._index

    def _after_restore(self, machine: object, data: object, site: str) -> None:
        if type(data) is not bytes or not (taken := self._states.snapshots.get((self._group, data))):
            return
        offered = (index for index, whole in self._offered if index > self._index and data in whole)
        index = next(offered, self._states.held.get((self._host.name, data), 0))
        before = next((state for state in reversed(taken) if state.log_index == index), taken[-1])
        self._index = self._states.held[self._host.name, data] = before.log_index
        self._states.restores.append((before, self._state(machine, site)))
