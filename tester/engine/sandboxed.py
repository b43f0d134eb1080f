"""Keeps code that was handed in from running with the user's permissions, unless the user allows it."""

from __future__ import annotations

import functools
import sys
from dataclasses import replace
from pathlib import Path

from labrpc.base.systems import CAN_FORK
from labrpc.errors import UsageError
from raftlab.handed_in import SAVED_RUNS, is_handed_in
from tester.base.private_folder import hide_from_others
from tester.base.shell_words import relative
from tester.clusters.run import Options, protections
from tester.engine.nearest_code import nearest_code, own_code

ALLOW_UNSANDBOXED_HELP = "Run code that a student has handed in with your own permissions, instead of in the sandbox."


def confined(options: Options, *, allow_unsandboxed: bool, unable: str = "") -> Options:
    """Returns `options` with the sandbox if their code was handed in, or unchanged if it is the user's own.

    The saved runs of such code show a student's work, so this also makes their folder private.

    Args:
        unable: names a command or an option that is in use, and does not work in the sandbox.

    Raises:
        UsageError: the code needs the sandbox, but this run or this machine cannot use it.
    """
    code = options.solution or nearest_code(Path(), ()) or own_code()
    if code is None or not is_handed_in(code):
        return options
    if allow_unsandboxed:
        hide_from_others(SAVED_RUNS)
        return replace(options, allow_unsandboxed=True)
    if options.is_real:
        unable = "--clock real"
    if unable:
        raise refusal(code, f"{unable} does not work in the sandbox")
    demand_sandbox(code)
    hide_from_others(SAVED_RUNS)
    return replace(options, servers="processes", sandbox=True)


def demand_sandbox(code: Path) -> None:
    """Raises `UsageError` if this machine cannot confine `code`, which was handed in."""
    if why_not := why_not_sandboxed():
        raise refusal(code, f"this machine has no sandbox for it ({why_not})")


def refusal(code: Path, obstacle: str) -> UsageError:
    return UsageError(
        f"{relative(code)} was handed in, and {obstacle}; to run it with your own permissions, read the code, and add "
        "--allow-unsandboxed"
    )


@functools.cache
def why_not_sandboxed() -> str:
    """Returns the protections that this machine cannot provide, with the reasons, or "" if the sandbox is complete."""
    if not CAN_FORK:
        return "Windows has no sandbox, so servers run as threads; use WSL to get the sandbox"
    if sys.platform != "linux":
        return "only Linux has a sandbox"
    missing = {name: reason for name, reason in protections().items() if reason}
    # Without the filter of system calls there is no sandbox at all, and the other reasons add nothing.
    return missing.get("system calls") or "; ".join(f"{name}: {reason}" for name, reason in missing.items())
