"""The faults of a simulated node's disk that the lab's storms lack: hung fsyncs, and files that leave their place."""

from __future__ import annotations

import os
import threading
import time
from pathlib import Path

from labrpc.storage import files


class FaultyDisk:
    """Takes over the fsyncs of this incarnation."""

    def __init__(self) -> None:
        self._works = threading.Event()
        self._works.set()
        self._delay = 0.0
        self._lost = ""
        self._sync, files.fsync = files.fsync, self._fsync

    def _fsync(self, handle: int) -> None:
        if not self._works.is_set():
            self._works.wait()
        if self._delay:
            time.sleep(self._delay)
        self._sync(handle)

    def hang(self) -> None:
        self._works.clear()

    def slow_down(self, seconds: float) -> None:
        self._delay = seconds

    def lose(self, path: str) -> None:
        self._lost = path
        os.rename(path, "lost")

    def replace_by_copy(self, file: str) -> None:
        self.lose(file)
        Path(file).write_bytes(Path("lost").read_bytes())

    def mend(self) -> None:
        if self._lost:
            os.rename("lost", self._lost)
        self._delay, self._lost = 0.0, ""
        self._works.set()
