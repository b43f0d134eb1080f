"""`breakpoint()` and `pdb.set_trace()` on a host. They open Python's debugger unless the host handles the stop."""

from __future__ import annotations

import os
import pdb
import sys
from sys import _getframe
from typing import Any

from labrpc.machine.host_interface import CodeHost


def builtins_for(host: CodeHost) -> dict[str, object]:

    def host_breakpoint(*args: Any, **kwargs: Any) -> None:
        chosen = os.environ.get("PYTHONBREAKPOINT")  # Python's own setting: another debugger, or none
        if chosen or not host.stop_for_debugger(_getframe(1)):
            sys.breakpointhook(*args, **kwargs)

    host_breakpoint.__name__ = host_breakpoint.__qualname__ = "breakpoint"
    return {"breakpoint": host_breakpoint}


def pdb_namespace(host: CodeHost) -> dict[str, Any]:

    def set_trace(*args: Any, **kwargs: Any) -> None:
        if not host.stop_for_debugger(_getframe(1)):
            pdb.set_trace(*args, **kwargs)

    return {**vars(pdb), "set_trace": set_trace}
