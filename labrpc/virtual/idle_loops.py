"""Recognises a busy thread whose loop changes nothing, so that the scheduler need not run every iteration.

Skipped iterations still take their virtual time, so the limit on spinning stays the same. A loop that makes progress
changes a variable, and is run in full. So is a loop whose variables are too large to compare.
"""

from __future__ import annotations

import contextlib
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from itertools import islice
from types import FrameType, FunctionType, GetSetDescriptorType, MemberDescriptorType, SimpleNamespace
from typing import Any

from labrpc.virtual.diagnosis import server_frames
from labrpc.virtual.green_thread import GreenThread
from labrpc.virtual.kernel import Kernel

__all__ = ["IdleLoops"]

_STEPS_RUN = 101
"""The steps of each quantum that an idle loop still runs. It is a prime, so that the loop stops on varying lines."""
_SAMPLES = 16
_MOST_STATES = 6
"""An idle loop has several states, because its variables differ from one line to the next."""
_MOST_OBJECTS = 1000

_SCALARS = frozenset({bool, int, float, complex, str, bytes, type(None)})
_CONTAINERS: tuple[Any, ...] = list, tuple, dict, set, frozenset, deque
_CLOCKS = frozenset({"time", "monotonic", "perf_counter"})


class _Samples:
    """The latest states of a thread since it last blocked."""

    def __init__(self, parks: int) -> None:
        self.parks = parks
        self.due = 0
        """The thread's `cpu_steps` at which the next sample is due."""
        self.states: deque[Hashable] = deque(maxlen=_SAMPLES)


class IdleLoops:
    """Samples the variables of a host's busy threads once in a quantum. That runs none of the code under test."""

    def __init__(self) -> None:
        self._samples: dict[int, _Samples] = {}

    def steps_to_skip(self, host: Kernel, thread: GreenThread, quantum: int) -> int:
        """Returns most of `quantum` if the thread's samples keep repeating, and otherwise 0."""
        samples = self._samples.get(thread.ident)
        if samples is None or samples.parks != thread.parks:
            samples = self._samples[thread.ident] = _Samples(thread.parks)
        if thread.cpu_steps < samples.due or quantum < 2 * _STEPS_RUN:
            return 0
        samples.due, states = thread.cpu_steps + quantum, samples.states
        state = _state(server_frames(host, thread), host.is_server_file)
        is_repeated = bool(state) and state in states
        states.append(state)
        is_idle = is_repeated and len(states) == _SAMPLES and len(set(states)) <= _MOST_STATES
        return quantum - _STEPS_RUN if is_idle else 0


def _state(frames: list[FrameType], is_own: Callable[[str], bool]) -> tuple[Hashable, ...] | None:
    """Returns the values that the frames can reach, or None if they cannot be compared."""
    pending = [value for frame in frames for value in _variables(frame)]
    values: list[Hashable] = []
    seen: set[int] = set()
    while pending:
        value = pending.pop()
        kind = type(value)
        if len(values) + len(pending) + len(seen) > _MOST_OBJECTS:
            return None
        if kind in _SCALARS:
            values.append(value)
        elif kind is bytearray or "__next__" in vars(kind):
            return None
        elif id(value) not in seen and (
            issubclass(kind, (*_CONTAINERS, SimpleNamespace)) or _is_own_class(kind, is_own)
        ):
            seen.add(id(value))
            parts = list(islice(_parts(value), _MOST_OBJECTS + 1))
            values.append(len(parts))
            pending += parts
    return tuple(values)


def _parts(value: Any) -> Iterator[Any]:
    """Yields an object's items and attributes, without calling its methods. The sandbox forbids `gc.get_referents`."""
    for base in type(value).__mro__:
        if base is dict:
            yield from dict.values(value)
        if base in _CONTAINERS:
            yield from vars(base)["__iter__"](value)
            continue
        for name, member in vars(base).items():
            if type(member) is MemberDescriptorType or (name == "__dict__" and type(member) is GetSetDescriptorType):
                with contextlib.suppress(AttributeError):  # an empty slot
                    yield member.__get__(value)


def _variables(frame: FrameType) -> list[Any]:
    names = frame.f_code.co_names
    reads_a_clock = not _CLOCKS.isdisjoint(names)  # then its floats change although it only waits
    local = [value for value in frame.f_locals.values() if not (reads_a_clock and type(value) is float)]
    return local + [frame.f_globals.get(name) for name in names]


def _is_own_class(kind: type, is_own: Callable[[str], bool]) -> bool:
    """Guesses from the class's methods. A class without any counts if its objects have attributes."""
    members = vars(kind)
    method = next((member for member in members.values() if type(member) is FunctionType), None)
    if method is None:
        return "__weakref__" in members or "__slots__" in members
    return "__dataclass_fields__" in members or (is_own(method.__code__.co_filename))
