"""The base class of virtual and real hosts. It runs RPC handlers and calls from the test, and reports output.

    inbox item --Host, RealHost--> thread --HostBase--> handler or call from the test --> effect

The two kinds of host differ in their time and their threads.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import os
import posixpath
import sys
import textwrap
import traceback
from collections.abc import Callable, Sequence
from pathlib import Path
from types import CoroutineType, FrameType
from typing import Any, NoReturn

from labrpc.base import context
from labrpc.base.code_rules import LOST_VALUE
from labrpc.base.decision_ledger import Ledger
from labrpc.base.public_names import known_as
from labrpc.base.random_streams import Streams
from labrpc.base.thread_names import CALL, called_method, is_of_the_lab, thread_title
from labrpc.errors import HarnessError, UsageError
from labrpc.hosts.server_api import Handler, handlers_of, service_name, undecorated
from labrpc.machine.coroutines import call_on_thread, run_on_loop
from labrpc.machine.thread_makers import makers_of
from labrpc.machine.thread_states import ThreadState, described
from labrpc.sandbox import audit_hook
from labrpc.storage.file_system.folder import Folder
from labrpc.wire import frames
from labrpc.wire.codec import CodecError, Registry, decode, encode

_LIBRARY_FRAMES = 3
_LONGEST_ERROR = 160
_OUTPUT_PERIOD_NS = 100_000_000


class HostBase:
    """One incarnation of one server or clerk.

    Args:
        settings: the host's name, its random streams, and how it is stalled and slowed down.
        files: the short path to show for each file of the code under test.
        ledger: records the host's random faults.
    """

    bundle: Any
    loader: Any
    """Loads the host's own copies of the modules under test."""

    def __init__(self, settings: frames.HostSettings, files: dict[str, str], ledger: Ledger | None = None) -> None:
        self.settings = settings
        self.name = settings.name
        overrides = {(stream, n): value for stream, n, value in settings.overrides}
        self.streams = Streams(settings.key, overrides, path=settings.path, calm=settings.calm, ledger=ledger)
        self.registry: context.MessageTypes = Registry(lambda module, name: self.loader.find(module, name))
        self.used_folder: Folder | None = None
        """The host's `folder`, or None until its code first uses a file."""
        self.has_mappings = False
        """Whether code may write to files through `mmap`. If so, `emit` must call `store_mappings` first."""
        self._stored_files = b""
        self.ends: list[HostEnd] = []
        self.config: Any = None
        self._files = files
        self._handlers: dict[str, Handler] | None = None
        self.services: tuple[object, ...] = ()
        self._early: list[frames.Request] = []
        self._controls: object | None = None
        self._early_controls: list[frames.Control] = []
        self.threads_may_die = False
        """Whether an exception that ends a thread is only a warning."""
        self._output_bytes = self._output_period = 0
        self.unfinished_lines: dict[int, Callable[[], None]] = {}
        """The `flush` of each standard stream that may hold the beginning of a line."""
        self._annotation_count = 0
        self._warned: set[tuple[str, str]] = set()

    # -------------------------------------------------------------- implemented by each kind of host

    def emit(self, effect: frames.Effect) -> None:
        """Sends `effect` to the coordinator."""
        raise NotImplementedError

    def instant(self) -> int:
        """Returns the timestamp for an effect that happens now, in ns."""
        raise NotImplementedError

    def running_name(self) -> str:
        """Returns the name of the running thread, or "" outside the host's threads."""
        raise NotImplementedError

    def running_site(self) -> str:
        """Returns the running thread's current line in the code under test, as file:line, or ""."""
        raise NotImplementedError

    def call(self, target: str, method: str, args: Any, timeout: float | None) -> Any | None:
        """See `ClientEnd.call`."""
        raise NotImplementedError

    def charge_for_file(self, size: int) -> None:
        """Charges the running thread the time that it takes to write `size` bytes to a file."""

    def wait_for_sync(self) -> None:
        """Blocks the running thread for as long as an `fsync` takes."""

    def import_program(self, name: str) -> Any:
        """Imports the program, and with it the modules under test."""
        return self.loader.import_module(name)

    def begin_task_step(self, task: object) -> None:
        """Called when the running thread resumes this `asyncio` task. A recording host overrides it."""

    def begin_loop_turn(self, ready: object) -> None:
        """Called when the running thread's event loop begins an iteration. A virtual host overrides it."""

    def encode_result(self, value: object) -> bytes:
        """Encodes what the code under test has returned or applied."""
        return encode(value)

    def synchronize(self, channel: object) -> None:
        """Tells the race detector that the running thread synchronizes on `channel`, as if it locked and unlocked it.

        If `channel` is the host itself, the call also happens before each later request handler or call from the test.
        """

    def copy_of(self, message: Any) -> Any:
        return decode(encode(message))

    # -------------------------------------------------------------- the program and its handlers

    def start_program(self, item: frames.Boot) -> bool:
        """Starts the program on the running thread. Returns whether it has started, and reports the error if not."""
        self._stored_files = item.files
        try:
            controls = self.import_program(item.program).boot(self)
        except (Exception, SystemExit) as error:
            if not self._report_missing(error):
                text = f"{_memory_limit_prefix(error)}it did not start: {_describe(error)}"
                self._report_error("boot", text, error, is_import_error=isinstance(error, SyntaxError | ImportError))
            return False
        self._controls = controls
        return True

    def respond(self, item: frames.Request) -> tuple[bytes | None, str]:
        """Runs the handler for the request `item` on the running thread.

        Returns (encoded reply, error). The reply is None if anything failed. The error describes a mistake of the host
        that sent the request, such as an unknown method; otherwise it is "".
        """
        try:
            function, argument = self._resolve(item)
        except UsageError as error:
            return None, str(error)
        try:
            reply = function(argument)
            if type(reply) is CoroutineType:
                reply = run_on_loop(self, reply)
            payload = self.encode_result(reply)
        except Exception as error:
            self.report_death(self.running_name(), error)
            return None, ""
        handler = self._handlers[item.method]  # type: ignore[index]
        if handler.reply_type is not None and not isinstance(reply, handler.reply_type):
            code = undecorated(function).__code__
            returned = "None" if reply is None else type(reply).__name__
            self.report(
                "misuse",
                f"handler {item.method} returned {returned}, but its return annotation says "
                f"{handler.reply_type.__name__}",
                f"{self.short_path(code.co_filename)}:{code.co_firstlineno}",
            )
            return None, ""
        return payload, ""

    def _resolve(self, item: frames.Request) -> tuple[Callable[[Any], Any], Any]:
        handlers = self._handlers or {}
        handler = handlers.get(item.method)
        if handler is None:
            service, _, method = item.method.partition(".")
            for unmarked in (getattr(own, method, None) for own in self.services if service_name(own) == service):
                if code := getattr(undecorated(unmarked), "__code__", None):
                    site = f"{self.short_path(code.co_filename)}:{code.co_firstlineno}"
                    raise UsageError(f"{item.method} is not an RPC handler; put @rpc above its definition ({site})")
            if full_names := sorted(name for name in handlers if name.partition(".")[2] == item.method):
                suggestion = " or ".join(f'"{name}"' for name in full_names)
                raise UsageError(f"the name of a handler begins with its service, so call {suggestion}")
            known = sorted({name.partition(".")[0] for name in handlers})
            if service not in known:
                raise UsageError(f"{self.name} has no service {service}; it has {', '.join(known) or 'none'}")
            methods = ", ".join(sorted(name for name in handlers if name.startswith(f"{service}.")))
            raise UsageError(f"{self.name} has no method {item.method}; it has {methods}")
        try:
            argument = decode(item.payload)
        except CodecError as error:
            raise UsageError(f"{self.name} cannot read the argument of {item.method}: {error}") from None
        if handler.argument_type is not None and not isinstance(argument, handler.argument_type):
            raise UsageError(f"{item.method} takes {handler.argument_type.__name__}, not {type(argument).__name__}")
        return handler.function, argument

    def _run_control(self, item: frames.Control) -> None:
        payload = self.run_control(item)
        self.emit(frames.ControlResult(self.instant(), item.control, payload))

    def run_control(self, item: frames.Control) -> bytes:
        """Runs a call from the test on this thread: `item` names a method of the program.

        Returns the encoded result.
        """
        function = getattr(self._controls, item.name, None)
        if function is None:
            raise HarnessError(f"the program of {self.name} has no method {item.name}")
        try:
            result = function(*decode(item.payload))
            return self.encode_result(run_on_loop(self, result) if type(result) is CoroutineType else result)
        except UsageError as error:
            if self._site_of(error):  # raised by the code under test
                raise
            self.misuse(str(error))
            return encode(None)

    # -------------------------------------------------------------- the program's side (`ProgramHost`)

    def serve(self, *services: object) -> None:
        handlers: dict[str, Handler] = {}
        for service in services:
            handlers.update(handlers_of(service))
        self._handlers, self.services = handlers, services
        self.synchronize(self)

    def apply(self, message: Any) -> None:
        self.emit(frames.Apply(self.instant(), self.encode_result(message)))

    def running_stack(self) -> list[str]:
        calls = [(frame.f_code.co_filename, line) for frame, line in traceback.walk_stack(sys._getframe())]
        return [f"{self.short_path(file)}:{line}" for file, line in reversed(calls) if self.is_server_file(file)]

    # -------------------------------------------------------------- files

    @property
    def folder(self) -> Folder:
        if self.used_folder is None:
            made = Folder(self, self._stored_files)  # type: ignore[arg-type]
            self.used_folder = self.used_folder or made  # a real host's threads may race here
        return self.used_folder

    def has_source_in(self, directory: str) -> bool:
        """Whether a file of the code under test lies in `directory` of the real machine."""
        return posixpath.normpath(directory) in self._source_folders

    @functools.cached_property
    def _source_folders(self) -> set[str]:
        return {posixpath.dirname(path) for path in self._files}

    def is_in_project(self, path: str) -> bool:
        """Whether the host's absolute `path` names a real file or folder of the user's project.

        The host's `/` is its working directory, so it stands for the project's root or for a script's folder.
        """
        for folder in self.bundle.project.folders if self.bundle.project else ():
            real_path = path if path.startswith(f"{folder}/") else folder + path
            if os.path.exists(real_path):
                return True
        return False

    def may_read(self, name: str) -> bool:
        """Whether the host may read the real file `name`. Only projects may, and only code and package data."""
        return self.loader.libraries is not None and bool(self.loader.libraries.is_in_package(name))

    # -------------------------------------------------------------- output

    def annotate(self, tag: str, text: str) -> int:
        """See `labrpc.annotate`. Returns the annotation's number, or 0 if the output limit is reached."""
        tag, text = _sendable(tag), _sendable(text)
        if not self.has_room_for(len(tag) + len(text) + 2):
            return 0
        self._annotation_count += 1
        self.emit(frames.Annotation(self.instant(), self._annotation_count, tag, text))
        return self._annotation_count

    def annotate_error(self, tag: str, error: BaseException) -> int:
        """Like `annotate`, with `error` and its line as the text."""
        site = self._site_of(error)
        if not site and type(error) is not TypeError:  # wrong arguments are a mistake too, but have no line
            return 0
        # The exception's own `__str__` is not called, because the code under test takes time.
        words = (str(word) for word in error.args if type(word) in (str, int, float))
        text = textwrap.shorten(f"{type(error).__name__}: {', '.join(words)}", _LONGEST_ERROR, placeholder=" …")
        return self.annotate(tag, text.rstrip(":") + (f" at {site}" if site else ""))

    def end_annotation(self, number: int) -> None:
        if number:
            self.emit(frames.AnnotationEnd(self.instant(), number))

    def output(self, text: str) -> None:
        """Emits a line that server code has printed or logged, unless the output limit is reached."""
        if self.has_room_for(len(text) + 1):
            self.emit(frames.Output(self.instant(), _sendable(self.running_name()), _sendable(text)))

    def copy_change(self, path: str, offset: int, data: bytes) -> None:
        """Reports a change to a temporary file, which a crash would lose; see `frames.FileChange`.

        The data counts towards the output limit.
        """
        if (data or offset < 0) and self.has_room_for(len(data)):
            self.emit(frames.FileChange(self.instant(), _sendable(path)[-frames.LONGEST_PATH :], offset, data))

    def has_room_for(self, size: int) -> bool:
        """Counts `size` more bytes of output, and returns whether they are within the limit.

        The first call that exceeds the limit emits a line saying that the output is cut.
        """
        limit = self.settings.output_limit
        if self.settings.renews_output and (period := self.instant() // _OUTPUT_PERIOD_NS) != self._output_period:
            self._output_bytes, self._output_period = 0, period
        if self._output_bytes > limit:
            return False
        self._output_bytes += max(size, frames.LEAST_OUTPUT)
        if self._output_bytes > limit:
            self.emit(frames.Output(self.instant(), "", f"(the output is cut here: it has more than {limit} bytes)"))
        return self._output_bytes <= limit

    # -------------------------------------------------------------- debugging

    has_terminal = True
    """Whether this process has a terminal, which a debugger needs."""

    def stop_for_debugger(self, frame: FrameType) -> bool:
        """See `CodeHost.stop_for_debugger`. Reports a misuse if there is no terminal for the debugger."""
        if not self.has_terminal:
            self.misuse("the debugger works only under pytest --servers threads -n 0; remove the breakpoint")
        return not self.has_terminal

    # -------------------------------------------------------------- reports

    def report(self, kind: str, text: str, site: str = "", detail: str = "", *, thread: str = "", **facts: Any) -> None:
        """Emits a diagnosis. The arguments are the fields of `frames.Diagnosis`."""
        texts = map(_sendable, (text, site, detail, thread))
        self.emit(frames.Diagnosis(self.instant(), kind, *texts, **facts))  # type: ignore[arg-type]

    def warn(self, kind: str, text: Callable[[], str], site: str = "") -> None:
        """Reports the warning `text()`, once for each kind and site. `site` defaults to the running thread's line."""
        site = site or self.running_site()
        if site and (kind, site) not in self._warned:
            self._warned.add((kind, site))
            self.report(kind, text(), site)

    def warn_of_caught(self, error: BaseException, text: str) -> None:
        """Warns, once for each line that raises it, of an exception that a library has hidden from the test."""
        site = self._site_of(error) or self.running_site()
        if ("error", site) not in self._warned:
            self._warned.add(("error", site))
            described = textwrap.shorten(_describe(error), _LONGEST_ERROR, placeholder=" …")
            self.report("error", f"{text}: {described}", site, self._traceback(error), error_type=type(error).__name__)

    def warn_of_lost_value(self, text: str) -> None:
        """Warns once of `text`. It names no line, because a reply is encoded after its handler has returned."""
        if (LOST_VALUE, text) not in self._warned:
            self._warned.add((LOST_VALUE, text))
            self.report(LOST_VALUE, text)

    def misuse(self, text: str, site: str = "") -> None:
        """Reports that server code misuses the lab. This fails the test, even if the code catches the exception.

        `site` defaults to the running thread's line.
        """
        self.report("misuse", text, site or self.running_site())

    def report_death(self, thread: str, error: BaseException) -> None:
        if not self._report_missing(error):
            thread = thread or "main"
            text = f"{_memory_limit_prefix(error)}{self._who_failed(thread, error)} {_describe(error)}"
            if self._makers_of(error):
                text += "; check the target and the args (one argument is written `args=(x,)`) of the thread made"
            self._report_error("error" if self.threads_may_die else "died", text, error, thread=thread)

    def _who_failed(self, thread: str, error: BaseException) -> str:
        """Returns the words before the exception in a verdict, such as "thread applier died:" or "get() raised"."""
        if thread.startswith(("task ", "callback ")):
            return f"{thread} died:"
        if not is_of_the_lab(thread):
            return f"thread {thread} died:"
        codes = (frame.f_code for frame, _ in traceback.walk_tb(error.__traceback__))
        functions = [code.co_name for code in codes if self.is_server_file(code.co_filename)]
        if not functions:  # the method is missing, or takes other arguments
            return f"{thread_title(thread)} raised"
        # The first function may be a decorator's wrapper. But a test's `increment` is no method: it calls `transact`.
        method = called_method(thread)
        return f"{method if method in functions else functions[0]}() raised"

    def exit(self, status: object, error: BaseException | None) -> NoReturn:
        """Crashes this host because its code tries to exit the process.

        `error` is the exception behind that, if any.
        """
        text = f"it exits with status {status or 0}{f' after {_describe(error)}' if error else ''}"
        text += self._refusal_before(error) if error else ""
        site = (error and self._site_of(error)) or self.running_site()
        self.report("exit", text, site, self._traceback(error) if error else "")
        self.loader.import_module("threading").Event().wait()
        raise context.HostEnded

    def _refusal_before(self, error: BaseException) -> str:
        libraries = self.loader.libraries
        return "" if libraries is None else libraries.quiet_refusals.note_on(error)

    def _report_error(self, kind: str, text: str, error: BaseException, **facts: Any) -> None:
        text += self._refusal_before(error)
        self.report(kind, text, self._site_of(error), self._traceback(error), error_type=type(error).__name__, **facts)

    def report_threads(self, item: frames.Dump, threads: Sequence[ThreadState], objects: str = "") -> None:
        """Answers the dump request `item` with a diagnosis that shows the text `objects`, and then all `threads`.

        If `item` names an overdue call from the test, the diagnosis's text says where that call is stuck. Otherwise the
        text lists the names of the threads, except for the lab's own.
        """
        detail = "\n".join(filter(None, (objects, described(threads))))
        called = next((thread for thread in threads if thread.name.removeprefix(CALL) == item.overdue), None)
        main = next((thread for thread in threads if thread.name in ("main", "MainThread") and thread.stack), None)
        site, in_constructor = "", False
        if not item.overdue:
            text = "\n".join(thread.name for thread in threads if not thread.name.startswith("lab "))
        elif called is not None:
            text = f"its thread {called.state}"
            if called.stack:
                text, site = f"{text} at {called.stack[-1]}", called.stack[-1].site
        elif main is not None:
            line = main.stack[0]
            text = f"its constructor has not returned: it is at {line}; run an endless loop in a thread of its own"
            site, in_constructor = line.site, True
        else:
            text = "its thread has ended without an answer"
        self.report("threads", text, site, detail, in_constructor=in_constructor)

    def _report_missing(self, error: BaseException) -> bool:
        """Reports `error` if it is a `NotImplementedError` from the code under test. Returns whether it was."""
        frames_below = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
        if not isinstance(error, NotImplementedError) or not frames_below:
            return False
        code = frames_below[-1].f_code
        if not self.is_server_file(code.co_filename):
            return False
        text = str(error)
        what = f"{code.co_qualname} is not implemented yet"
        self.report("missing", f"{what}; {text}" if text else what, self._site_of(error))
        return True

    def is_server_file(self, filename: str) -> bool:
        return filename in self._files

    def add_server_file(self, filename: str) -> None:
        """Treats `filename` as code under test. It is for files that a project loads without an import statement."""
        self._files = {filename: "/".join(Path(filename).parts[-2:]), **self._files}

    def short_path(self, filename: str) -> str:
        return self._files.get(filename, filename)

    def _site_of(self, error: BaseException) -> str:
        """Returns the innermost line of the code under test in `error`'s traceback, as file:line, or ""."""
        if isinstance(error, SyntaxError) and error.filename:
            return f"{self.short_path(error.filename)}:{error.lineno}"
        site = ""
        for frame, line in traceback.walk_tb(error.__traceback__):
            if self.is_server_file(frame.f_code.co_filename):
                site = f"{self.short_path(frame.f_code.co_filename)}:{line}"
        for maker in self._makers_of(error):
            site = f"{self.short_path(maker.filename)}:{maker.lineno}"
        return site

    def _makers_of(self, error: BaseException) -> list[traceback.FrameSummary]:
        """Returns the lines that made a thread, if `error` has ended it before it ran any code under test."""
        has_run = any(
            self.is_server_file(frame.f_code.co_filename) for frame, _ in traceback.walk_tb(error.__traceback__)
        )
        return [] if has_run else [line for line in makers_of(error) if self.is_server_file(line.filename)]

    def _traceback(self, error: BaseException) -> str:
        entries = traceback.extract_tb(error.__traceback__)
        shown = [entry for entry in entries if self.is_server_file(entry.filename)] or self._makers_of(error)
        lines = traceback.format_list(shown) + traceback.format_exception_only(error)
        below = itertools.takewhile(lambda entry: not self.is_server_file(entry.filename), reversed(entries))
        if inside := [entry for entry in below if entry.filename in self.loader.library_files][:_LIBRARY_FRAMES]:
            lines += ["raised in a library:\n", *traceback.format_list(inside[::-1])]
            if error.__cause__ is not None:
                lines += ["caused by ", *traceback.format_exception_only(error.__cause__)]
        return "".join(lines).rstrip()


@known_as("ClientEnd")
class HostEnd:
    """A host's `ClientEnd` for calling the host `target`."""

    __slots__ = ("_host", "target")

    def __init__(self, host: HostBase, target: str) -> None:
        self._host = host
        self.target = target

    def call(self, method: str, args: Any, timeout: float | None = None) -> Any | None:
        return self._host.call(self.target, method, args, timeout)

    async def acall(self, method: str, args: Any, timeout: float | None = None) -> Any | None:
        with contextlib.suppress(CodecError):  # `call` reports that
            args = self._host.copy_of(args)  # other tasks may change it before the thread runs
        name = f"lab calls {method}"
        return await call_on_thread(self._host, name, lambda: self._host.call(self.target, method, args, timeout))

    def __repr__(self) -> str:
        return f"<end to {self.target}>"


def _sendable(text: str) -> str:
    """Escapes lone surrogates in `text`, which UTF-8 cannot encode."""
    return text.encode("utf-8", "backslashreplace").decode("utf-8")


def _memory_limit_prefix(error: BaseException) -> str:
    """Returns a prefix for the error's text if the sandbox's memory limit caused it, else ""."""
    if isinstance(error, MemoryError) and audit_hook.is_watching():
        return f"its process {audit_hook.FORBIDDEN['memory']}: "
    return ""


def _describe(error: BaseException) -> str:
    text = str(error)
    if type(error).__module__.startswith("grpc.") and hasattr(error, "code") and hasattr(error, "details"):
        text = f"{error.code().name}: {error.details()}"  # the text of a failed gRPC call has several lines
    return f"{type(error).__name__}: {text}" if text else type(error).__name__
