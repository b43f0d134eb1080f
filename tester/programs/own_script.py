"""Runs a script as `python` would: as `__main__`, on the main thread. When it ends, its host crashes."""

from __future__ import annotations

import os
import sys
import threading
from typing import Any


class Keyboard:
    """The script's standard input: a pipe that is never closed, and carries only the lines that the test types."""

    def __init__(self) -> None:
        os.close(0)  # so that the pipe gets descriptor 0
        _, self._write = os.pipe()

    def type(self, line: str) -> None:
        os.write(self._write, f"{line}\n".encode())

    def kill(self) -> None:
        """Does nothing: a script has no method that a shutdown could call."""


def boot(host: Any) -> None:
    config, keyboard = host.config, Keyboard()
    for name, data in config["files"].items():
        if not os.path.exists(name):
            os.makedirs(os.path.dirname(name) or ".", exist_ok=True)
            with open(name, "wb") as file:
                file.write(data)
    sys.argv = config["argv"]
    if "folder" in config:
        host.loader.search_first(config["folder"])
    os.environ.update({name: str(value) for name, value in config["env"].items()})
    host.threads_may_die = config["threads_may_die"]
    host.finish_boot(keyboard)
    status: object = 0
    error = None
    try:
        host.loader.run_as_main(config["module"])
    except SystemExit as raised:
        status, error = raised.code, raised.__context__
    except Exception as raised:
        host.report_death("MainThread", raised)
        status = 1
    main = threading.current_thread()
    while others := [each for each in threading.enumerate() if each is not main and not each.daemon]:
        others[0].join()
    host.exit(status, error)
