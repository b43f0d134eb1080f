"""`kvraft serve` that appends the long steps of its event loop to the file DATA.steps, beside its data folder.

A step is one whole turn of uvloop. A prepare handle of libuv runs once in each turn, and does not keep the loop awake.
The CPU time is that of the loop's thread. The wall time leaves out only the wait for events, so it includes waits for
the GIL and for a core.
"""

from __future__ import annotations

import ctypes
import gc
import json
import runpy
import sys
import time
from pathlib import Path
from typing import Any, NamedTuple

import uvloop
import uvloop.loop

SHORTEST = 0.001
"""Steps of less wall time are not written."""

UV_PREPARE = 9
UV_METRICS_IDLE_TIME = 1


class Step(NamedTuple):
    """Seconds of one turn. `ended_at` is time.monotonic(); `collecting` is garbage collection on any thread."""

    ended_at: float
    cpu: float
    wall: float
    collecting: float


def read_steps(path: Path) -> list[Step]:
    return [Step(*json.loads(line)) for line in path.read_text().split("\n")[:-1]]


class TimedLoop(uvloop.Loop):
    """An event loop that appends its steps to `path`."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self._file = path.open("a", buffering=1)
        self._collecting = self._collection_began = 0.0
        gc.callbacks.append(self._on_collection)
        extension: Any = uvloop.loop
        self._libuv = libuv = ctypes.PyDLL(extension.__file__)  # CDLL would give up the GIL at each call
        libuv.uv_metrics_idle_time.restype = ctypes.c_uint64
        unwrap = ctypes.pythonapi.PyCapsule_GetPointer
        unwrap.restype, unwrap.argtypes = ctypes.c_void_p, [ctypes.py_object, ctypes.c_char_p]
        self._pointer = ctypes.c_void_p(unwrap(extension.libuv_get_loop_t_ptr(self), None))
        self._handle = ctypes.create_string_buffer(libuv.uv_handle_size(UV_PREPARE))
        self._callback = ctypes.CFUNCTYPE(None, ctypes.c_void_p)(self._on_turn)
        if (
            libuv.uv_loop_configure(self._pointer, UV_METRICS_IDLE_TIME)
            or libuv.uv_prepare_init(self._pointer, self._handle)
            or libuv.uv_prepare_start(self._handle, self._callback)
        ):
            raise SystemExit("libuv cannot time the turns of this loop")
        self._before = self._clocks()

    def close(self) -> None:
        if not self._file.closed:
            self._libuv.uv_close(self._handle, None)
            gc.callbacks.remove(self._on_collection)
            self._file.close()
        super().close()

    def _clocks(self) -> tuple[float, float, float]:
        idle = self._libuv.uv_metrics_idle_time(self._pointer) / 1e9
        return time.thread_time(), time.monotonic() - idle, self._collecting

    def _on_turn(self, _handle: int) -> None:
        before, self._before = self._before, self._clocks()
        step = Step(time.monotonic(), *(late - early for early, late in zip(before, self._before, strict=True)))
        if step.wall >= SHORTEST:
            self._file.write(json.dumps(step) + "\n")

    def _on_collection(self, phase: str, _details: dict[str, int]) -> None:
        if phase == "start":
            self._collection_began = time.thread_time()
        else:
            self._collecting += time.thread_time() - self._collection_began


def main() -> None:
    path = Path(sys.argv[sys.argv.index("--data") + 1] + ".steps")
    uvloop.new_event_loop = lambda: TimedLoop(path)
    runpy.run_module("kvraft", run_name="__main__")


if __name__ == "__main__":
    main()
