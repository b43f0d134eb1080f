"""Runs pdb inside one host: the simulation stops at a given virtual time or line, and the student looks around.

    Break(host "2", at 3.2 s) --> its code's first preemption point from then on --> (Pdb) in the frame of that code
    breakpoint() in the code under test -------------------------------------------> (Pdb) there

While the prompt is open, nothing else runs and virtual time stands still. Code evaluated at the prompt skips preemption
points, costs no CPU time and cannot wait. So a run keeps its journal hash if the student only inspects values.

Stepping follows one thread of the host. When that thread waits, the simulation goes on until the thread runs again.

A host with a break does one more check at each preemption point. Hosts without one are ordinary hosts.
"""

from __future__ import annotations

import contextlib
import sys
import traceback
from collections.abc import Callable, Iterator, Sequence
from types import CodeType, FrameType
from typing import Any, NamedTuple, cast

from labrpc.analysis.replay.pdb_prompt import Prompt
from labrpc.base import context
from labrpc.base.decision_ledger import Ledger
from labrpc.base.host_names import host_title
from labrpc.base.suspended_greenlets import instrument_running_code
from labrpc.base.thread_names import thread_title
from labrpc.compiler.bundle import CodeBundle
from labrpc.errors import UsageError
from labrpc.machine import diagnosis
from labrpc.machine.green_thread import GreenThread
from labrpc.virtual.host import Host
from labrpc.virtual.recursion_limit import deeper
from labrpc.virtual.step_machine import Step
from labrpc.wire import frames

_LEVELS = 2
"""How many stack frames the debugger adds below the code under test."""

_PROMPT_LEVELS = 1000
"""How many calls may be nested at the prompt, including those of the code that is evaluated there."""

_STOPPED = "no other thread runs while this prompt is open, so nothing here can wait"


Terminal = Callable[["Debugger"], contextlib.AbstractContextManager[object]]
"""Returns a context manager that gives the debugger stdin and stdout, which a test runner may have captured."""


class Break(NamedTuple):
    """A breakpoint: where and when to stop a host.

    Attributes:
        host: the name of the host.
        at: the earliest virtual time, in ns. Without `line`, the host stops at its first preemption point from then on.
        file: the file of `line`, as reports show it: raft/raft.py.
        line: the line at which to stop, or 0 for any line.
    """

    host: str
    at: int
    file: str = ""
    line: int = 0

    def __str__(self) -> str:
        place = f" at {self.file}:{self.line}" if self.line else ""
        return f"{host_title(self.host)}{place} from {self.at / 1e9:g} s on"


def check_line(bundle: CodeBundle, file: str, line: int) -> None:
    """Checks that a break at file:line of the code under test is possible.

    Raises:
        UsageError: there is no such file, or no code on that line. The message lists the files, or names the next line
            with code.
    """
    path = next((path for path, short in bundle.files.items() if short == file), None)
    if path is None:
        raise UsageError(f"there is no {file} in the code under test; there are {', '.join(bundle.files.values())}")
    code = next((module.unpacked() for module in bundle.modules.values() if module.path == path), None)
    lines = sorted(_lines(code)) if code is not None else []
    if line not in lines:
        later = next((number for number in lines if number > line), None)
        advice = f"the next line with code is {later}" if later else f"the code ends at line {max(lines, default=0)}"
        raise UsageError(f"there is no code on line {line} of {file}; {advice}")


def _lines(code: CodeType) -> Iterator[int]:
    yield from (line for _, _, line in code.co_lines() if line)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _lines(constant)


class DebuggedMachines:
    """Makes hosts in this process. Hosts with breaks run under pdb.

    Args:
        bundle: the code under test.
        breaks: where to stop. Each break stops the run once.
        leave: called when the student quits; it must end the run.
        ledger: records the hosts' scheduling decisions.
        everywhere: whether hosts without breaks run under pdb too, because the code under test calls `breakpoint()`.
        terminal: see `Terminal`.
    """

    def __init__(
        self,
        bundle: CodeBundle,
        breaks: Sequence[Break],
        leave: Callable[[], None],
        ledger: Ledger | None = None,
        *,
        everywhere: bool = False,
        terminal: Terminal = contextlib.nullcontext,
    ) -> None:
        self._bundle = bundle
        self._ledger = ledger
        self._everywhere = everywhere
        self._leave = leave
        self._terminal = terminal
        names = dict.fromkeys(point.host for point in breaks)
        self._debuggers = {
            name: Debugger([point for point in breaks if point.host == name], leave, terminal) for name in names
        }  # all incarnations of a host share one debugger

    def create(self, settings: frames.HostSettings) -> Host:
        if settings.incarnation == 0:  # the judge's throwaway host
            return Host(settings, self._bundle, self._ledger)
        if self._everywhere and settings.name not in self._debuggers:
            self._debuggers[settings.name] = Debugger([], self._leave, self._terminal)
        debugger = self._debuggers.get(settings.name)
        if debugger is None:
            return Host(settings, self._bundle, self._ledger)
        return _DebuggedHost(settings, self._bundle, self._ledger, debugger)

    def close(self) -> None:
        pass

    @property
    def missed(self) -> list[Break]:
        return [point for debugger in self._debuggers.values() for point in debugger.missed]


class Debugger(Prompt):
    """pdb for the code on one host. It has pdb's commands, and `q` ends the run.

    Args:
        breaks: where to stop. All of them are breaks of the same host.
        leave: called when the student quits.
        terminal: see `Terminal`.
    """

    def __init__(
        self, breaks: Sequence[Break], leave: Callable[[], None], terminal: Terminal = contextlib.nullcontext
    ) -> None:
        super().__init__()
        self._leave = leave
        self._terminal = terminal
        self._timed_breaks = sorted((point for point in breaks if not point.line), key=lambda point: point.at)
        self._lines = [point for point in breaks if point.line]
        self._host: _DebuggedHost | None = None
        self._thread: GreenThread | None = None
        """The thread that the student steps through."""
        self._shown: tuple[int, int] | None = None
        self.reset()
        self.botframe = sys._getframe()  # `c` makes bdb continue to this frame, which never runs again
        self._resume()

    def attach(self, host: _DebuggedHost) -> None:
        self._host = host
        self._thread = self._shown = None

    @property
    def missed(self) -> list[Break]:
        return sorted((*self._timed_breaks, *self._lines), key=lambda point: point.at)

    @property
    def tracing(self) -> bool:
        """Whether lines must be traced, because the student is stepping or a line has a breakpoint."""
        return bool(self._lines or self.breaks or self.stoplineno != -1)

    def trace_again(self, host: _DebuggedHost) -> None:
        """Turns tracing back on when a thread resumes. Tracing is switched off at the end of each step of the host."""
        if host is not self._host or not self.tracing:
            return
        sys.settrace(self.trace_dispatch)
        instrument_running_code()
        # Python traces only the calls that begin from now on, but a thread's loop may have begun long ago.
        for frame, _ in traceback.walk_stack(sys._getframe()):
            if host.is_server_file(frame.f_code.co_filename):
                frame.f_trace = self.trace_dispatch

    def check_breaks(self, host: _DebuggedHost, frame: FrameType) -> None:
        """Called at each preemption point: opens the prompt in `frame` if a break is due."""
        if not self._timed_breaks or host is not self._host or host.clock() < self._timed_breaks[0].at:
            return
        if not host.is_server_file(frame.f_code.co_filename):
            return
        self._timed_breaks = [point for point in self._timed_breaks if point.at > host.clock()]
        self.stop(host, frame)

    def stop(self, host: _DebuggedHost, frame: FrameType) -> None:
        """Opens the prompt in `frame`. Does nothing if `host` is an earlier incarnation or the prompt is open."""
        if host is not self._host or host.stopped:
            return
        self.interaction(frame, None)

    def ended(self, thread: GreenThread) -> None:
        """Called when `thread` has ended: stops stepping if the student was in that thread."""
        if thread is self._thread and self.stoplineno != -1:
            with self._on_terminal():
                self.message(f"{thread_title(diagnosis.thread_name(thread))} has ended; the run goes on")
            self._resume()

    def gone(self, host: _DebuggedHost) -> None:
        if host is self._host:
            self._thread = None
            self._resume()

    def _resume(self) -> None:
        self.set_continue()

    # -------------------------------------------------------------- methods that bdb calls

    def trace_dispatch(self, frame: FrameType, event: str, arg: Any) -> Any:
        host = self._host
        if host is None or context.current is not host or host.stopped or host.ended:
            return None
        if not host.is_server_file(frame.f_code.co_filename):
            return None
        return super().trace_dispatch(frame, event, arg)

    def stop_here(self, frame: FrameType) -> bool:
        return self._host is not None and self._host.current is self._thread and super().stop_here(frame)

    def break_anywhere(self, frame: FrameType) -> bool:
        return bool(self._lines) or super().break_anywhere(frame)

    def break_here(self, frame: FrameType) -> bool:
        host = self._host
        if host is not None and self._lines:
            place = (host.short_path(frame.f_code.co_filename), frame.f_lineno)
            for point in self._lines:
                if place == (point.file, point.line) and host.clock() >= point.at:
                    self._lines.remove(point)
                    return True
        return super().break_here(frame)

    def get_stack(self, f: FrameType | None, t: Any) -> tuple[list[tuple[FrameType, int]], int]:
        """Returns the stack without the lab's own frames, and the index of the current frame in it."""
        stack, index = super().get_stack(f, t)
        host = self._host
        own = [entry for entry in stack if host is not None and host.is_server_file(entry[0].f_code.co_filename)]
        if not own:
            return stack, index
        return own, own.index(stack[index]) if stack[index] in own else len(own) - 1

    # -------------------------------------------------------------- the prompt

    @contextlib.contextmanager
    def _on_terminal(self) -> Iterator[None]:
        with self._terminal(self):
            self.stdin, self.stdout = sys.stdin, sys.stdout
            yield

    def interaction(self, frame: FrameType | None, *rest: Any) -> None:
        host = self._host
        assert host is not None
        self._thread = thread = host.current
        with self._on_terminal(), _stopped(host):
            if thread is not None and self._shown != (thread.ident, thread.parks):
                self._shown = (thread.ident, thread.parks)
                held = diagnosis.held_locks(host, thread)
                holding = f", which holds {held}" if held else ""
                title = thread_title(diagnosis.thread_name(thread))
                self.message(f"\n{host_title(host.name)} at {host.clock() / 1e9:.6f} s, {title}{holding}")
            super().interaction(frame, *rest)
        self.trace_again(host)

    def do_quit(self, arg: str) -> bool:
        """q(uit)

        Ends the run.
        """
        self._timed_breaks.clear()
        self._lines.clear()
        self.clear_all_breaks()
        self._resume()
        self._leave()
        return True

    do_q = do_exit = do_quit

    def do_run(self, arg: str) -> None:
        """run, restart

        Does not work here: enter the command `tester replay` again.
        """
        self.error("a run starts from the command line: quit and enter the command again")

    do_restart = do_run

    def lookupmodule(self, filename: str) -> str | None:
        """Resolves a short file name to its full path, so that `b raft/raft.py:120` works."""
        files = self._host.bundle.files if self._host is not None else {}
        known = next((path for path, short in files.items() if short == filename), None)
        return known or super().lookupmodule(filename)


class _DebuggedHost(Host):
    def __init__(
        self, settings: frames.HostSettings, bundle: CodeBundle, ledger: Ledger | None, debugger: Debugger
    ) -> None:
        super().__init__(settings, bundle, ledger)
        self._debugger = debugger
        debugger.attach(self)
        step, stepped = self._step_functions()
        self.loader.add_builtins({"__step__": step, "__stepped__": stepped})

    def _step_functions(self) -> tuple[Callable[[], bool], Callable[[Any], Any]]:
        check_breaks = self._debugger.check_breaks

        def at(frame: FrameType) -> None:
            if self.stopped:
                return
            self.left -= 1
            if self.left < 0 or self.interrupted:
                self.slow_step()
            check_breaks(self, frame)

        def step() -> bool:
            at(sys._getframe(1))
            return True

        def stepped(value: Any) -> Any:
            at(sys._getframe(1))
            return value

        return step, stepped

    def step(self, now: int, limit: int, inbox: list[frames.InboxItem]) -> Step:
        with deeper(_LEVELS):
            try:
                return super().step(now, limit, inbox)
            finally:
                sys.settrace(None)

    def end(self) -> None:
        self._debugger.gone(self)
        super().end()

    # Tracing is turned back on wherever a thread starts or resumes.

    def spawn(self, name: str, function: Callable[..., object], *args: Any) -> GreenThread:
        return super().spawn(name, self._traced, function, *args)

    def _traced(self, function: Callable[..., object], *args: Any) -> None:
        self._debugger.trace_again(self)
        try:
            function(*args)
        finally:
            self._debugger.ended(cast(GreenThread, self.current))

    def _pause(self, thread: GreenThread, deadline: int | None, waits_for: Any, parked: bool = True) -> None:
        super()._pause(thread, deadline, waits_for, parked)
        self._debugger.trace_again(self)

    # These methods behave differently while the prompt is open.

    def park(self, deadline: int | None, waits_for: Any) -> bool:
        if self.stopped:
            raise UsageError(_STOPPED)
        return super().park(deadline, waits_for)

    def call(self, target: str, method: str, args: Any, timeout: float | None) -> Any | None:
        if self.stopped:
            raise UsageError(_STOPPED)
        return super().call(target, method, args, timeout)

    def stop_for_debugger(self, frame: FrameType) -> bool:
        if self.has_terminal:
            self._debugger.stop(self, frame)
        return self.has_terminal or super().stop_for_debugger(frame)

    def report(self, kind: str, text: str, site: str = "", detail: str = "", **facts: Any) -> None:
        if not self.stopped:
            super().report(kind, text, site, detail, **facts)

    def output(self, text: str) -> None:
        if self.stopped:
            self._debugger.message(text)
        else:
            super().output(text)


@contextlib.contextmanager
def _stopped(host: Host) -> Iterator[None]:
    """Freezes `host` inside the `with` block: its code skips preemption points, uses no CPU time and cannot wait."""
    left = host.left
    host.stopped = True
    try:
        with deeper(_PROMPT_LEVELS):
            yield
    finally:
        host.left = left
        host.stopped = False
