"""`tester replay --server`: replays one server alone, from the messages that it received in a recorded run."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from rich.console import Console
from rich.text import Text

from labrpc.analysis.replay.debugger import DebuggedMachines
from labrpc.analysis.replay.recorded_inbox import Inbox, Lived, replay_alone, this_python
from labrpc.base.host_names import host_title
from labrpc.errors import UsageError
from tester.commands.replay.request import ReplayRequest
from tester.commands.replay.server_trace import both_in_words, print_incarnation
from tester.engine.debugged_run import calls_breakpoint, check_lines

_PASSED, _FAILED = 0, 1


def replay_server(console: Console, request: ReplayRequest, server: str, *, anew: bool) -> int:
    """Replays `server` alone. Returns the exit code: 0 if it behaved as recorded, and 1 if it did something else.

    Args:
        anew: whether to record the server's input again, even if a recording exists.
    """

    def show(text: str, style: str = "") -> None:
        console.print(Text(text, style=style), soft_wrap=True)

    path = request.folder / f"server-{server}.inbox"
    inbox = None if anew else _load_if_current(console, path, request, server)
    if inbox is None:
        inbox = _record(console, path, request, server)
    show(f"{host_title(server)} alone, from {path}")
    left: list[bool] = []
    code = replace(request.options, project=inbox.head.project).bundle()
    check_lines(code, request.breaks)
    machines = DebuggedMachines(code, request.breaks, lambda: left.append(True), everywhere=calls_breakpoint(code))

    def lives() -> Iterator[Lived]:
        for lived in replay_alone(inbox, machines.create, until_ns=request.until_ns):
            if left:
                return
            yield lived

    stops = bool(request.breaks) or calls_breakpoint(code)
    result = print_incarnation(console, inbox, lives(), is_bounded=console.is_terminal and not stops)
    console.print()
    if left:
        console.print("you quit the replay before its end")
        return _PASSED
    for missed in machines.missed:
        show(f"not reached: {missed}")
    if result.difference is None:
        part = "" if request.until_ns is None else f" up to {request.until_ns / 1e9:g} s"
        counts = f"{result.steps} steps, {result.messages} messages"
        show(f"the server behaves exactly as in the recording{part}: {counts}", "bold green")
        return _PASSED
    difference = result.difference
    first = f"first at {difference.at / 1e9:.9f} s"
    show(f"{host_title(server)} behaves differently from the recorded run, {first}", "bold red")
    for title, text in zip(("recorded", "now"), both_in_words(server, difference), strict=True):
        show(f"  {title:<8}  {text}")
    show(
        "after this point the server still received the old, recorded messages; add --record to repeat the whole run "
        "with your current code"
    )
    return _FAILED


def _load_if_current(console: Console, path: Path, request: ReplayRequest, server: str) -> Inbox | None:
    """Loads the recorded inbox at `path`. Returns None if there is none for the current options and Python version.

    Raises:
        UsageError: the file is damaged, or belongs to another run.
    """
    if not path.exists():
        return None
    try:
        inbox = Inbox.load(path)
    except UsageError as error:
        raise UsageError(f"{error}; add --record to make a new recording") from None
    head = inbox.head
    if (head.test, head.seed, head.host) != (request.name, request.seed, server):
        of = f"{head.test}, seed {head.seed}, {host_title(head.host)}"
        raise UsageError(f"{path} is a recording of something else ({of}); add --record to make a new recording")
    for what, was, now in (("with", head.world, request.world), ("on Python", head.python, this_python())):
        if was != now:
            console.print(Text(f"{path} was recorded {what} {was}, not {now}; recording it again"), soft_wrap=True)
            return None
    return inbox


def _record(console: Console, path: Path, request: ReplayRequest, server: str) -> Inbox:
    console.print(f"repeating the whole run once to record what {host_title(server)} receives …")
    path.unlink(missing_ok=True)
    request.run(console, ["--replay-record", server, "--replay-world", request.world, "--replay-quiet"])
    if not path.exists():
        raise UsageError(f"no {host_title(server)} was started in {request.name}; choose one of the names listed above")
    return Inbox.load(path)
