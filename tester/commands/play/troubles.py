"""Finds what is wrong with the code under test before it has led to a verdict.

The judge needs a second of virtual time to report an endless loop, and a story has no time limit for a call. A user
who plays a few milliseconds would see neither. So this module looks at the servers' threads, which does not change
the run, and says where they are.
"""

from __future__ import annotations

import ast
import importlib.util
from collections import defaultdict
from collections.abc import Iterator, Mapping

from labrpc.analysis.recording.host import Recorder
from labrpc.base.host_names import host_title, is_clerk
from labrpc.base.thread_names import called_method, thread_title
from labrpc.machine import diagnosis
from labrpc.machine.green_thread import FOR_THE_DISK, STALLED, GreenThread
from labrpc.machine.thread_states import site_of
from labrpc.virtual.clock import VirtualClock
from labrpc.virtual.host import Host
from tester.base.text import listed, shortened
from tester.clusters.cluster import Cluster
from tester.trace.raft_exchanges import METHODS
from tester.trace.source_lines import SourceLines, statements_of

_LONGEST_STATEMENT = 60


class BusyTooLongError(Exception):
    """A host has computed without a pause for longer than a `BusyWatch` allows."""


class BusyWatch:
    """Stops a story whose code spins. Simulating such code up to the judge's verdict would take minutes."""

    def __init__(self, cluster: Cluster, limit_ns: int) -> None:
        self._cluster, self._limit_ns = cluster, limit_ns
        self._busy_since: dict[Host, int] = {}

    def check(self) -> None:
        """Raises `BusyTooLongError` if a host has been busy at every check for `limit_ns`."""
        now = self._cluster.coordinator.now
        busy_hosts = filter(_is_busy, _running_hosts(self._cluster))
        self._busy_since = {host: self._busy_since.get(host, now) for host in busy_hosts}
        if any(now - since >= self._limit_ns for since in self._busy_since.values()):
            raise BusyTooLongError


def missing_imports(recorder: Recorder) -> list[str]:
    """Describes the imports of modules that do not exist, and that hosts skip because nothing uses them.

    After `import randon`, the only error is a `NameError` at the first line that uses `random`.
    """
    bundle = recorder.bundle
    if bundle.project is not None:  # its hosts search for modules in other folders than this process does
        return []
    found = []
    for path, imports in bundle.imports.items():
        file = bundle.files[path]
        for imported in imports if file in recorder.loaded else ():
            is_skipped = not imported.is_used and not imported.is_nested
            if is_skipped and importlib.util.find_spec(imported.module.partition(".")[0]) is None:
                found.append(f"{file}:{imported.line} imports {imported.module}, but there is no such module")
    return list(dict.fromkeys(found))


def stuck_threads(cluster: Cluster) -> list[str]:
    """Describes the threads that spin, or that wait where they should not. Hosts in the same state share a sentence."""
    names_by_text = defaultdict[str, list[str]](list)
    for host in _running_hosts(cluster):
        texts = [_describe_spin(host)] if _is_busy(host) else _describe_waits(host)
        for text in dict.fromkeys(texts):
            names_by_text[text].append(host.name)
    return [f"{listed(map(host_title, names))}: {text}" for text, names in names_by_text.items()]


def _running_hosts(cluster: Cluster) -> list[Host]:
    clock = cluster.coordinator.clock
    assert isinstance(clock, VirtualClock)
    return [machine for machine in clock.running_machines() if isinstance(machine, Host)]


def _is_busy(host: Host) -> bool:
    """A step ends when all threads wait. So a thread is still ready only if the step has used its whole quantum."""
    return bool(host.ready)


def _describe_spin(host: Host) -> str:
    # A thread that the loop has only just started has no line yet.
    thread = max(host.ready, key=lambda each: (bool(diagnosis.where(host, each)), each.cpu_steps))
    return f"{_title(host, thread)} keeps running without a pause{_place(host, thread)}"


def _describe_waits(host: Host) -> Iterator[str]:
    """Describes the waiting threads that hold up others. The threads behind them in a lock's queue are left out."""
    for thread in host.threads.values():
        lock = thread.wanted_lock
        if lock is None or lock.is_signal:
            if _is_blocked(thread) and _must_return_at_once(host, thread):
                state = diagnosis.state(host, thread)
                yield f"{_title(host, thread)} has not returned; it {state}{_place(host, thread)}"
        elif lock.owner is not None:
            yield from _describe_holder(host, thread, lock.owner)


def _describe_holder(host: Host, waiter: GreenThread, holder: GreenThread) -> Iterator[str]:
    """Describes a lock's holder that will not release it soon, unless `_describe_waits` has a sentence about it."""
    name = diagnosis.lock_name(host, waiter.wanted_lock)
    if holder.ident not in host.threads:
        yield f"{_title(host, holder)} has ended without releasing {name}, which is needed{_place(host, waiter)}"
    elif _is_blocked(holder) and holder.wanted_lock is None and not _must_return_at_once(host, holder):
        state = diagnosis.state(host, holder)
        yield f"{_title(host, holder)} holds {name}, which another thread needs, and {state}{_place(host, holder)}"


def _is_blocked(thread: GreenThread) -> bool:
    """Whether the thread's own code has made it wait, as opposed to the simulated disk or scheduler."""
    return thread.parked and thread.waits_for not in (FOR_THE_DISK, STALLED)


def _must_return_at_once(host: Host, thread: GreenThread) -> bool:
    """Whether the thread runs a server's constructor, Raft's `start` or a handler of Raft. Others may wait for long."""
    if is_clerk(host.name):
        return False
    return _is_constructor(host, thread) or called_method(thread.name) == "start" or thread.name in METHODS


def _is_constructor(host: Host, thread: GreenThread) -> bool:
    """The first thread of a host imports the code and builds the server. A user's own script goes on in that thread."""
    return thread.ident == 1 and host.bundle.project is None


def _title(host: Host, thread: GreenThread) -> str:
    return "the startup code" if _is_constructor(host, thread) else thread_title(diagnosis.thread_name(thread))


def _place(host: Host, thread: GreenThread) -> str:
    """Returns a phrase with the thread's line and the loops around it, or "" if it is outside the code under test."""
    callers = [site_of(host, frame) for frame in reversed(diagnosis.server_frames(host, thread))]
    if not callers:
        return ""
    site = callers[0] if thread.parked else host.busy_site(thread)
    sources = {host.short_path(path): text for path, text in host.bundle.sources.items()}
    lines = SourceLines(sources)

    def quoted(shown_site: str) -> str:
        return f"{shown_site} (`{shortened(lines[shown_site].text, _LONGEST_STATEMENT)}`)"

    loops = dict.fromkeys(loop for each in (site, *callers) for loop in _loops_around(each, sources))
    return f" at {quoted(site)}" + "".join(f", in the loop at {quoted(loop)}" for loop in loops if loop != site)


def _loops_around(site: str, sources: Mapping[str, str]) -> list[str]:
    """Returns the sites of the loops that contain `site` in its own function, the innermost first."""
    file, _, line = site.rpartition(":")
    own_function = SourceLines(sources).function(site)
    loops = []
    for node, function in statements_of(sources.get(file, "")):
        is_loop = isinstance(node, ast.While | ast.For | ast.AsyncFor)
        if is_loop and function == own_function and node.lineno <= int(line) <= (node.end_lineno or 0):
            loops.append(f"{file}:{node.lineno}")
    return loops[::-1]
