"""Checks the invariants of the variables in Figure 2 of the Raft paper, whenever another thread could see their values.

    assignment --watched_names--> VariableWatch --at the end of the host's step--> Diagnosis of kind "breach"

`current_term`, `commit_index` and `last_applied` never fall, and a vote that was cast stays until the term changes.
An assignment under a lock is judged when its thread releases the lock, waits or ends. An assignment in an event loop is
judged at the loop's next iteration. Values in between do not count. Any other assignment is judged at once.
Waiting for a second lock does not count, and waiting for the disk counts only for the term and the vote. Assignments in
a constructor or after `kill()` are not judged.

Only a server's own state is watched: an object that has `@rpc` handlers, or `voted_for`, or both `commit_index` and
`last_applied`. The `last_applied` of an object that contains the Raft, such as an RSM, is watched too. Messages,
objects inside a list, tuple or dict, and a second copy of one of the Raft's variables are not watched.

The watch does not affect the run: it takes no virtual time, and calls none of the code under test.

Deviation: `match_index` is not watched. A leader that lets a late reply lower it is slower, but correct.
"""

from __future__ import annotations

import bisect
from collections.abc import Callable
from types import GetSetDescriptorType, MemberDescriptorType
from typing import Any, NamedTuple, Protocol

from msgspec import Struct

from labrpc.compiler.watched_names import SPELLINGS, VARIABLES
from labrpc.machine import diagnosis
from labrpc.machine.green_thread import FOR_THE_DISK, GreenThread
from labrpc.machine.kernel import Kernel
from labrpc.wire import frames

_MISSING: Any = object()
_PLAIN = frozenset({int, str, type(None), sentinel, MemberDescriptorType, GetSetDescriptorType})
"""The types of class attributes that are safe to read, because reading them runs no Python code. A property is not."""
_CONSTRUCTORS = frozenset({"__init__", "__new__", "__post_init__", "__setstate__"})
_PERSISTENT = frozenset({"current_term", "voted_for"})
_COLLECTIONS: tuple[tuple[type, Any], ...] = ((list, list.__iter__), (tuple, tuple.__iter__), (dict, dict.values))
"""For each collection type, a function that iterates over it without calling a method of a subclass."""
_LONGEST_NAME = 100
_MOST_REPEATS = 300
"""How many reports of one incarnation may repeat a line. The sandbox limits all reports; see `Bounds.reports`."""

_get_attribute = object.__getattribute__


class WatchedHost(Kernel, Protocol):
    """The interface that `VariableWatch` needs from a host."""

    services: tuple[object, ...]
    """The objects whose methods serve RPCs."""

    def is_constructing(self) -> bool:
        """Whether the running thread is the one that builds the server."""

    def is_message(self, value: object) -> bool:
        """Whether `value` is an instance of a registered message class."""


class _Vote(NamedTuple):
    voter: object
    term: int | None


class _Change(Struct):
    """How one thread has changed an attribute, from the last value that other threads could see to the current one.

    Attributes:
        locks: how many locks the thread held at the first assignment.
        site, at, assigned: the file:line, the time and the value of the assignment that made the attribute suspect.
            `site` is "" while it is not suspect.
    """

    owner: object
    name: str
    old: Any
    new: Any
    locks: int
    site: str = ""
    at: int = 0
    assigned: Any = None


class _Suspicion(NamedTuple):
    report: frames.Diagnosis
    thread: GreenThread
    undone: _Vote | None
    """The earlier vote, if the thread replaced it without a lock. That is no breach if it then changes the term too."""


class VariableWatch:
    """Checks the watched variables of one incarnation. It reports each line at most once in a step of the host.

    A line's later breaches are reported too, because the breach that explains a failure is usually the latest one.
    """

    def __init__(self, host: WatchedHost) -> None:
        self._host = host
        self._before: dict[tuple[GreenThread | None, int], list[tuple[object, str, Any]]] = {}
        """For each assignment in progress, by (thread, line): the (object, attribute, old value) of its targets."""
        self._unseen: dict[GreenThread, dict[tuple[int, str], _Change]] = {}
        """Each thread's changes that have not been judged yet, by (the object's id, attribute)."""
        self._votes: dict[int, _Vote] = {}
        """Maps a class's id to the instance whose `voted_for` changed last, and to the term when that was judged."""
        self._reported: set[str] = set()
        self._repeats = 0
        self.suspicions: list[_Suspicion] = []
        """The possible breaches that `settle` has not yet reported or dismissed."""

    def builtins(self) -> dict[str, Callable[..., Any]]:
        """Returns the hooks that instrumented assignments call.

        The hooks ignore a `RecursionError`, so that they need no more stack than the preemption point before them.
        """
        return {"__assigning__": self._assigning, "__storing__": self._storing, "__assigned__": self._assigned}

    def clear(self) -> None:
        """Drops all references to objects of the code under test, and forgets which lines were reported."""
        self._before, self._votes, self._reported, self.suspicions = {}, {}, set(), []
        self._unseen, self._repeats = {}, 0

    def _assigning[T](self, owner: T, name: str, line: int) -> T:
        try:
            self._before.setdefault((self._host.current, line), []).append((owner, name, _stored(owner, name)))
        except RecursionError:
            pass
        return owner

    def _storing[T](self, value: T, line: int) -> T:
        try:
            targets = self._before.get((self._host.current, line), [])
            targets[:] = [(owner, name, _stored(owner, name)) for owner, name, _ in targets]
        except RecursionError:
            pass
        return value

    def _assigned(self, line: int) -> None:
        try:
            thread = self._host.current
            for owner, name, old in self._before.pop((thread, line), ()):
                new = _stored(owner, name)
                if thread is not None and old is not new:
                    self._record_change(thread, owner, name, old, new)
        except RecursionError:
            pass

    def _record_change(self, thread: GreenThread, owner: object, name: str, old: Any, new: Any) -> None:
        if old is _MISSING and VARIABLES[name] != "voted_for":
            return
        change = _Change(owner, name, old, old, thread.locks_held)
        if not thread.locks_held and not thread.runs_loop:
            self._update(thread, change, new)
            self._judge(thread, change, term_may_follow=True)
            return
        changes = self._unseen.setdefault(thread, {})
        key = id(owner), name
        earlier = changes.get(key)
        if earlier is not None and earlier.new is old:
            change = earlier
        elif earlier is not None:  # another thread has assigned it, so the lock hides nothing
            self._judge(thread, earlier)
        changes[key] = change
        thread.on_visible = self._on_visible
        if self._on_exit not in thread.on_exit:
            thread.on_exit.append(self._on_exit)
        self._update(thread, change, new)

    def _update(self, thread: GreenThread, change: _Change, new: Any) -> None:
        host, old, variable = self._host, change.old, VARIABLES[change.name]
        change.new = new
        if variable == "voted_for":
            is_suspect = _is_candidate(old) and _is_vote(new) and old != new and bool(self._vote_in_term(change.owner))
        else:
            is_suspect = type(old) is int and type(new) is int and new < old and _is_number(old) and _is_number(new)
        if not is_suspect:
            change.site = ""
        elif not change.site:
            is_judges = host.settings.incarnation == 0
            if is_judges or host.is_constructing() or not _CONSTRUCTORS.isdisjoint(diagnosis.functions(host, thread)):
                change.old = new
            else:
                change.site, change.at, change.assigned = diagnosis.where(host, thread), host.clock(), new

    def _on_visible(self, thread: GreenThread, waits_for: Any) -> None:
        try:
            changes = self._unseen.get(thread, {})
            for key, change in changes.copy().items():
                if waits_for is None:
                    is_visible = thread.locks_held < change.locks
                elif waits_for == FOR_THE_DISK:  # the next incarnation may see what is saved
                    is_visible = VARIABLES[change.name] in _PERSISTENT
                else:
                    is_visible = thread.wanted_lock is None  # a further lock only delays the thread
                if is_visible:
                    self._judge(thread, changes.pop(key))
            if not changes:
                self._unseen.pop(thread, None)
                thread.on_visible = None
        except RecursionError:
            pass

    def _on_exit(self) -> None:
        if (thread := self._host.current) is not None:
            for change in self._unseen.pop(thread, {}).values():
                self._judge(thread, change)

    def _vote_in_term(self, voter: object) -> _Vote | None:
        """Returns the record of `voter`'s last judged vote, or None if its term has changed since that vote."""
        last = self._votes.get(id(type(voter)))
        return last if last and last.voter is voter and last.term is not None and last.term == _term_of(voter) else None

    def _judge(self, thread: GreenThread, change: _Change, *, term_may_follow: bool = False) -> None:
        owner, name, old, new = change.owner, change.name, change.old, change.new
        variable, undone = VARIABLES[name], None
        if variable == "voted_for":
            undone = self._vote_in_term(owner) if change.site else None
            if _is_vote(new):
                self._votes[id(type(owner))] = _Vote(owner, _term_of(owner))
            if undone is None:
                return
        if change.site and self._may_report(change.site) and self._is_state(owner, variable):
            new = change.assigned
            how = (
                f"changed from {old!r} to {new!r} within term {undone.term}" if undone else f"fell from {old} to {new}"
            )
            new = None if type(new) is sentinel else new  # a frame cannot carry it, and it means "no vote" too
            report = frames.Diagnosis(
                change.at, "breach", f"{name} {how}", change.site, "", variable=variable, old=old, new=new
            )
            self.suspicions.append(_Suspicion(report, thread, undone if term_may_follow else None))

    def _may_report(self, site: str) -> bool:
        return site not in self._reported or self._repeats < _MOST_REPEATS

    def _is_state(self, owner: object, variable: str) -> bool:
        """Whether `owner` holds a server's own state. Messages, copies and a leader's records of its peers do not."""
        services = self._host.services
        if any(owner is service for service in services):
            return True
        is_message = self._host.is_message(owner)
        if not _has(owner, "voted_for") and not _has(owner, "commit_index"):  # a state machine
            fits = variable == "last_applied" and not is_message and any(_holds(owner, service) for service in services)
        elif any(_has(raft, variable) and (_has(raft, "voted_for") or _has(raft, "commit_index")) for raft in services):
            fits = False  # the Raft has the variable itself
        elif is_message:  # a server may keep its state in the message that it saves
            fits = _has(owner, "voted_for") and any(_holds(service, owner) for service in services)
        else:
            fits = _has(owner, "voted_for") or _has(owner, "last_applied")
        return fits and not any(
            _in_collection(holder, owner) for service in services for holder in (service, *_values(service))
        )

    def settle(self, effects: list[frames.Effect], began: int) -> None:
        """Inserts a report into `effects` for each confirmed breach. `began` is when the step with these effects began.

        A report goes before the effects that followed its assignment, since one of them may end the run.
        """
        suspicions, self.suspicions, in_this_step = self.suspicions, [], set[str]()
        for suspicion in suspicions:
            report, thread, undone = suspicion
            if report.site in in_this_step or not self._may_report(report.site):
                continue
            if undone is not None and _term_of(undone.voter) != undone.term:
                continue
            if undone is not None and not self._has_finished(thread):
                self.suspicions.append(suspicion)
                continue
            if report.site in self._reported:
                self._repeats += 1
            self._reported.add(report.site)
            in_this_step.add(report.site)
            report.at = max(report.at, began)
            bisect.insort_left(effects, report, key=lambda effect: effect.at)

    def _has_finished(self, thread: GreenThread) -> bool:
        """Whether `thread` has ended or waits for an event. A stall or a wait for a lock does not count."""
        return thread.ident not in self._host.threads or (not thread.cpu_steps and isinstance(thread.waits_for, str))


def _stored(owner: object, name: str) -> Any:
    """Returns attribute `name` of `owner` without running any code of its class.

    Returns `_MISSING` if there is no such attribute, or if it comes from a property or `__getattr__`.
    """
    for cls in type(owner).__mro__:
        if cls is not object and name in cls.__dict__ and type(cls.__dict__[name]) not in _PLAIN:
            return _MISSING
    try:
        return _get_attribute(owner, name)
    except AttributeError:
        return _MISSING


def _has(owner: object, variable: str) -> bool:
    return any(_stored(owner, name) is not _MISSING for name in SPELLINGS[variable])


def _holds(owner: object, value: object) -> bool:
    return any(attribute is value for attribute in _values(owner))


def _in_collection(owner: object, value: object) -> bool:
    """Whether `value` is in a list, tuple or dict that is an attribute of `owner`."""
    for attribute in _values(owner):
        for kind, items in _COLLECTIONS:
            if issubclass(type(attribute), kind) and any(item is value for item in items(attribute)):
                return True
    return False


def _values(owner: object) -> list[Any]:
    """Returns the values of the attributes of `owner`, including those in slots."""
    attributes = _stored(owner, "__dict__")
    names = [
        name for cls in type(owner).__mro__ for name, attr in vars(cls).items() if type(attr) is MemberDescriptorType
    ]
    return [
        _stored(owner, name)
        for name in (*names, *(attributes if type(attributes) is dict else ()))
        if type(name) is str
    ]


def _term_of(voter: object) -> int | None:
    for name in (*SPELLINGS["current_term"], "term", "_term"):
        term = _stored(voter, name)
        if _is_number(term):
            return int(term)
    return None


def _is_number(value: Any) -> bool:
    """Whether `value` is an integer that a frame can carry."""
    return type(value) is int and -(1 << 63) <= value < 1 << 63


def _is_vote(value: Any) -> bool:
    """Whether `value` is valid for `voted_for`: a server's number or name, or a value such as None for "no vote"."""
    return value is None or type(value) is sentinel or _is_number(value) or _is_candidate(value)


def _is_candidate(value: Any) -> bool:
    """Whether `value` is the number or the name of a server. None, -1 and "" mean no vote."""
    if type(value) is str:
        return 0 < len(value) <= _LONGEST_NAME and value.isprintable()
    return _is_number(value) and value >= 0
