"""Checks the invariants of Figure 2's variables where the code under test assigns them.

    assignment --watched_names--> VariableWatch --at the end of the host's step--> Diagnosis of kind "breach"

`current_term`, `commit_index` and `last_applied` never fall, and a vote that was cast stays until the term changes.
The watch changes no run: it takes no virtual time, and calls none of the code under test.

Deviation: `match_index` is not watched. A leader that lets a late reply lower it is slower, but correct.
"""

from __future__ import annotations

import bisect
from collections.abc import Callable
from types import GetSetDescriptorType, MemberDescriptorType
from typing import Any, NamedTuple, Protocol, TypeVar

from labrpc.hosts.code.watched_names import SPELLINGS, VARIABLES
from labrpc.virtual import diagnosis
from labrpc.virtual.green_thread import GreenThread
from labrpc.virtual.kernel import Kernel
from labrpc.wire import frames

__all__ = ["VariableWatch", "WatchedHost"]

T = TypeVar("T")

_MISSING: Any = object()
_PLAIN = frozenset({int, str, type(None), MemberDescriptorType, GetSetDescriptorType})
"""What a class may hold under an attribute's name, so that reading the attribute runs no Python code."""
_CONSTRUCTORS = frozenset({"__init__", "__new__", "__post_init__", "__setstate__"})
_LONGEST_NAME = 100


class WatchedHost(Kernel, Protocol):
    """What the watch asks of a host."""

    services: tuple[object, ...]
    """The objects whose handlers are open to the network."""

    def is_constructing(self) -> bool:
        """Whether the running thread is the one that builds the server."""

    def is_message(self, value: object) -> bool:
        """Whether `value` is of a class that may be sent."""


class _Vote(NamedTuple):
    voter: object
    term: int | None


class _Suspicion(NamedTuple):
    report: frames.Diagnosis
    thread: GreenThread
    undone: _Vote | None
    """The vote that the assignment has replaced. That is no breach if the thread goes on to change the term."""


class VariableWatch:
    """The watch of one incarnation. It reports each line of the code under test once."""

    def __init__(self, host: WatchedHost) -> None:
        self._host = host
        self._before: dict[tuple[GreenThread | None, int], list[tuple[object, str, Any]]] = {}
        """(thread, line) of each assignment under way -> (object, attribute, old value) of its targets."""
        self._votes: dict[int, _Vote] = {}
        """id of a class -> the latest change of `voted_for` in one of its objects, with the term right after it."""
        self._reported: set[str] = set()
        self.suspicions: list[_Suspicion] = []
        """What `settle` has yet to decide."""

    def builtins(self) -> dict[str, Callable[..., Any]]:
        """The functions that assignments call.

        They catch a `RecursionError`, so that they need no more stack than the preemption point before them.
        """
        return {"__assigning__": self._assigning, "__storing__": self._storing, "__assigned__": self._assigned}

    def clear(self) -> None:
        """Drops all references to objects of the code under test, and forgets what it has reported."""
        self._before, self._votes, self._reported, self.suspicions = {}, {}, set(), []

    def _assigning(self, owner: T, name: str, line: int) -> T:
        try:
            self._before.setdefault((self._host.current, line), []).append((owner, name, _stored(owner, name)))
        except RecursionError:
            pass
        return owner

    def _storing(self, value: T, line: int) -> T:
        try:
            targets = self._before.get((self._host.current, line), [])
            targets[:] = [(owner, name, _stored(owner, name)) for owner, name, _ in targets]
        except RecursionError:
            pass
        return value

    def _assigned(self, line: int) -> None:
        try:
            for owner, name, old in self._before.pop((self._host.current, line), ()):
                new = _stored(owner, name)
                if VARIABLES[name] == "voted_for":
                    self._check_vote(owner, name, old, new)
                elif type(old) is int and type(new) is int and new < old and _is_number(old) and _is_number(new):
                    self._suspect(owner, name, old, new, f"{name} fell from {old} to {new}")
        except RecursionError:
            pass

    def _check_vote(self, owner: object, name: str, old: Any, new: Any) -> None:
        if not (new is None or _is_number(new) or _is_candidate(new)) or (type(old) is type(new) and old == new):
            return
        last, term = self._votes.get(id(type(owner))), _term_of(owner)
        if _is_candidate(old) and term is not None and last is not None and last.voter is owner and last.term == term:
            self._suspect(owner, name, old, new, f"{name} changed from {old!r} to {new!r} within term {term}", last)
        self._votes[id(type(owner))] = _Vote(owner, term)

    def _suspect(self, owner: object, name: str, old: Any, new: Any, text: str, undone: _Vote | None = None) -> None:
        host, thread = self._host, self._host.current
        is_judges = host.settings.incarnation == 0
        if thread is None or is_judges or host.is_constructing() or not self._is_state(owner, VARIABLES[name]):
            return
        site = diagnosis.where(host, thread)
        if site not in self._reported and _CONSTRUCTORS.isdisjoint(diagnosis.functions(host, thread)):
            report = frames.Diagnosis(
                host.clock(), "breach", text, site, "", variable=VARIABLES[name], old=old, new=new
            )
            self.suspicions.append(_Suspicion(report, thread, undone))

    def _is_state(self, owner: object, variable: str) -> bool:
        """Whether `owner` holds a server's state, unlike a message, a snapshot or a leader's record of a peer."""
        services = self._host.services
        if any(owner is each for each in services):
            return True
        if self._host.is_message(owner):  # a server may keep its state in the message that it saves
            return _has(owner, "voted_for") and any(_holds(each, owner) for each in services)
        if _has(owner, "voted_for") or (_has(owner, "commit_index") and _has(owner, "last_applied")):
            return True
        return variable == "last_applied" and any(_holds(owner, each) for each in services)  # a state machine

    def settle(self, effects: list[frames.Effect], began: int) -> None:
        """Adds the breaches that are certain by now to the `effects` of the step that `began` at that time.

        Each comes before the effects that followed its assignment, since one of those may end the run.
        """
        suspicions, self.suspicions = self.suspicions, []
        for suspicion in suspicions:
            report, thread, undone = suspicion
            if report.site in self._reported or (undone is not None and _term_of(undone.voter) != undone.term):
                continue
            if undone is not None and not self._has_finished(thread):
                self.suspicions.append(suspicion)
                continue
            self._reported.add(report.site)
            report.at = max(report.at, began)
            bisect.insort_left(effects, report, key=lambda effect: effect.at)

    def _has_finished(self, thread: GreenThread) -> bool:
        """Whether `thread` has ended or waits for something to happen. A stall or a lock only delays it."""
        return thread.ident not in self._host.threads or (not thread.cpu_steps and isinstance(thread.waits_for, str))


def _stored(owner: object, name: str) -> Any:
    """Attribute `name` of `owner`; `_MISSING` if there is none, or if only a property or `__getattr__` knows it."""
    for cls in type(owner).__mro__[:-1]:
        if type(cls.__dict__.get(name)) not in _PLAIN:
            return _MISSING
    try:
        return object.__getattribute__(owner, name)
    except AttributeError:
        return _MISSING


def _has(owner: object, variable: str) -> bool:
    return any(_stored(owner, name) is not _MISSING for name in SPELLINGS[variable])


def _holds(owner: object, value: object) -> bool:
    """Whether `value` is an attribute of `owner`."""
    attributes = _stored(owner, "__dict__")
    names = [
        name for cls in type(owner).__mro__ for name, each in vars(cls).items() if type(each) is MemberDescriptorType
    ]
    return any(_stored(owner, name) is value for name in (*names, *(() if attributes is _MISSING else attributes)))


def _term_of(voter: object) -> int | None:
    for name in (*SPELLINGS["current_term"], "term", "_term"):
        term = _stored(voter, name)
        if _is_number(term):
            return int(term)
    return None


def _is_number(value: Any) -> bool:
    """Whether `value` is an integer that a frame can carry."""
    return type(value) is int and -(1 << 63) <= value < 1 << 63


def _is_candidate(value: Any) -> bool:
    """Whether `value` is the number or the name of a server. None, -1 and "" mean no vote."""
    if type(value) is str:
        return 0 < len(value) <= _LONGEST_NAME and value.isprintable()
    return _is_number(value) and value >= 0
