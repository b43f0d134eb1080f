"""The pdb prompt that all of the lab's debuggers use. `q`, Ctrl-D and a double Ctrl-C all quit."""

from __future__ import annotations

import pdb
import signal
import threading
from typing import Any


class Prompt(pdb.Pdb):
    """A pdb that handles Ctrl-C only while its prompt is open."""

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **{**options, "nosigint": True})
        self._is_interrupted = False
        """Whether Ctrl-C was the last thing that was typed."""

    def cmdloop(self, intro: Any = None) -> None:
        """Reads and runs commands. pdb calls this method again after a `KeyboardInterrupt`."""
        before = None
        if threading.current_thread() is threading.main_thread():
            before = signal.signal(signal.SIGINT, signal.default_int_handler)
        try:
            super().cmdloop(intro)
        except KeyboardInterrupt:
            if not self._is_interrupted:
                self._is_interrupted = True
                self.message("\nto quit, press Ctrl-C again or type q")
                raise
            self.message("")
            self.do_quit("")
        finally:
            if before is not None:
                signal.signal(signal.SIGINT, before)

    def precmd(self, line: str) -> str:
        self._is_interrupted = False
        return super().precmd(line)

    def do_EOF(self, arg: str) -> bool | None:
        """EOF

        Quits, as q does.
        """
        self.message("")
        return self.do_quit(arg)
