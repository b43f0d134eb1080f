"""The event loop that nodes and clients run on: uvloop, except on Windows."""

from __future__ import annotations

import asyncio
import sys
from collections.abc import Callable, Coroutine
from typing import Any

if sys.platform == "win32":  # uvloop does not support it
    from asyncio import new_event_loop
else:
    from uvloop import new_event_loop


def run[T](
    main: Coroutine[Any, Any, T], *, loop_factory: Callable[[], asyncio.AbstractEventLoop] = new_event_loop
) -> T:
    with asyncio.Runner(loop_factory=loop_factory) as runner:
        return runner.run(main)
