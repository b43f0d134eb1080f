"""Adapts pytest's pdb to lab tests: it stops in the test's own lines, and hides the simulator's frames.

    breakpoint() in a test, --trace --> LabPdb, which steps over the lab's code
    --pdb                           --> the line of the test at which the verdict interrupted it

See `tester.engine.debugged_run` for the prompt that opens inside the code under test.
"""

from __future__ import annotations

import contextlib
import pdb
import sys
import threading
from collections.abc import Iterator
from types import FrameType, TracebackType
from typing import Any

import pytest

from labrpc.analysis.replay.pdb_prompt import Prompt
from labrpc.base import context
from labrpc.errors import UsageError
from tester.engine import interrupts
from tester.engine.debugged_run import LeftDebugger
from tester.plugin.pytest_internals import suspend_capture

_RUNNER = ("_pytest", "pluggy")
_LAB = ("labrpc", "tester")

_prompt_mu = threading.RLock()
"""Held while a prompt is open: on the real clock several servers may stop at once."""


class LabPdb(Prompt):
    """The pdb prompt in a test. On the real clock, it is also the prompt in the code under test."""

    has_left = False
    """Whether the user has quit at a prompt in the code under test. If so, other servers open no further prompts."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self._host = context.here()
        self._is_in_lab = False
        """Whether the breakpoint is in the lab's own code. The lab's frames are then not hidden."""
        self._file = ""
        """The source file in which the prompt last stopped."""
        self._is_open = False
        """Whether the user is at the prompt."""

    def set_trace(self, frame: FrameType | None = None, **options: Any) -> None:
        frame = frame or sys._getframe(1)
        while context.here() is not None and _package(frame) == "labrpc" and frame.f_back:  # the host's `breakpoint`
            frame = frame.f_back
        self._is_in_lab, self._file = _package(frame) in _LAB, frame.f_code.co_filename
        super().set_trace(frame, **options)

    def trace_dispatch(self, frame: FrameType, event: str, arg: Any) -> Any:
        if self._is_open or context.here() is not self._host:
            return None
        return super().trace_dispatch(frame, event, arg)

    def stop_here(self, frame: FrameType) -> bool:
        return (self._is_in_lab or not self._is_passed_over(frame)) and super().stop_here(frame)

    def _is_passed_over(self, frame: FrameType) -> bool:
        """Whether stepping skips `frame`: it is in the lab or pytest, or the debugged file called it through them."""
        caller: FrameType | None = frame
        while caller is not None and caller.f_code.co_filename != self._file:
            if _package(caller) in (*_LAB, *_RUNNER):
                return True
            caller = caller.f_back
        return False

    def interaction(self, frame: FrameType | None, *rest: Any) -> None:
        with _prompt_mu:
            if self._host is not None and LabPdb.has_left:
                raise context.HostEnded
            if frame is not None:
                self._file = frame.f_code.co_filename
            suspend_capture(self)  # another server's prompt may have resumed it
            self._is_open = True
            try:
                # Within a trace function Python instruments no code, but `cluster.sleep(1)` at the prompt suspends
                # greenlets, whose code must be instrumented; see `labrpc.base.suspended_greenlets`.
                sys.call_tracing(super().interaction, (frame, *rest))
            finally:
                self._is_open = False

    def get_stack(self, f: FrameType | None, t: TracebackType | None) -> tuple[list[tuple[FrameType, int]], int]:
        """Returns the stack without the lab's frames, starting after the last frame of pytest."""
        stack, index = super().get_stack(f, t)
        own: list[tuple[FrameType, int]] = []
        for entry in stack:
            if _package(entry[0]) in _RUNNER:
                own.clear()
            elif self._is_in_lab or _package(entry[0]) not in _LAB:
                own.append(entry)
        return (own, own.index(stack[index])) if stack[index] in own else (stack, index)

    def do_quit(self, arg: str) -> bool | None:
        """q(uit) | exit

        Ends the session.
        """
        if context.here() is None:
            return super().do_quit(arg)  # pytest ends the session then
        LabPdb.has_left = True
        interrupts.interrupt(LeftDebugger())
        raise context.HostEnded

    do_q = do_exit = do_quit


def _package(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__", "")).partition(".")[0]


@contextlib.contextmanager
def in_lab_tests(config: pytest.Config) -> Iterator[None]:
    """Within this block pytest's prompts are `LabPdb`, unless --pdbcls names another class."""
    option = config.option
    before = option.usepdb_cls
    option.usepdb_cls = before or (__name__, LabPdb.__name__)
    LabPdb.has_left = False
    try:
        yield
    finally:
        option.usepdb_cls = before


@contextlib.contextmanager
def on_terminal(config: pytest.Config, debugger: pdb.Pdb) -> Iterator[None]:
    """Restores the real stdin and stdout within this block, so that `debugger` can use them."""
    capture: Any = config.pluginmanager.getplugin("capturemanager")
    if capture is not None:
        capture.suspend(in_=True)
    config.hook.pytest_enter_pdb(config=config, pdb=debugger)  # this cancels timeouts
    try:
        yield
    finally:
        if capture is not None:
            capture.resume()


@contextlib.contextmanager
def at_the_tests_line(call: pytest.CallInfo[Any]) -> Iterator[None]:
    """Within this block, the traceback of the exception in `call` has only the test's own frames.

    The traceback stays whole if the lab may be at fault, because the lab's frames are then the interesting ones.
    """
    assert call.excinfo is not None
    error = call.excinfo.value
    if not isinstance(error, AssertionError | UsageError | KeyboardInterrupt):
        yield
        return
    before, excinfo = error.__traceback__, call.excinfo
    call.excinfo = pytest.ExceptionInfo.from_exception(error.with_traceback(_own(before) or before))
    try:
        yield
    finally:
        call.excinfo = excinfo
        error.__traceback__ = before


def _own(trace: TracebackType | None) -> TracebackType | None:
    """Returns a copy of `trace` without the frames of pytest and the lab."""
    if trace is None:
        return None
    rest = _own(trace.tb_next)
    if _package(trace.tb_frame) in (*_RUNNER, *_LAB):
        return rest
    return TracebackType(rest, trace.tb_frame, trace.tb_lasti, trace.tb_lineno)


@contextlib.contextmanager
def without_prompts(config: pytest.Config) -> Iterator[None]:
    """Within this block, no prompt opens: breakpoints, --trace and --pdb are ignored."""
    plugins = {name: config.pluginmanager.unregister(name=name) for name in ("pdbtrace", "pdbinvoke")}
    hook, set_trace = sys.breakpointhook, pdb.set_trace
    sys.breakpointhook = pdb.set_trace = lambda *_, **__: None
    try:
        yield
    finally:
        sys.breakpointhook, pdb.set_trace = hook, set_trace
        for name, plugin in plugins.items():
            if plugin is not None:
                config.pluginmanager.register(plugin, name)
