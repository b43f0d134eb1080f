"""Commands that only clear the terminal. A host has none, so they succeed without a process, and print nothing."""

from __future__ import annotations

import io
import os
import re
import subprocess
from collections.abc import Callable
from typing import Any

_CLEARS = re.compile(
    r"""(/usr)?(/bin/)?(
        clear(\s+-x)? | cls | reset | tput\s+(clear|reset) | cmd\s+/c\s+cls
        | (printf|echo(\s+-[ne]+)*)\s+(?P<quote>["']?)((\\033|\\e|\\x1b|\x1b)(c|\[[0-9;]*[HJ]))+(?P=quote)
    )(\s*2>\s*(/dev/null|nul))?""",
    re.VERBOSE | re.IGNORECASE,
)


def _only_clears(command: Any) -> bool:
    """Whether `command` only clears the terminal. An empty one counts: on Windows it switches colours on."""
    words = command if isinstance(command, list | tuple) else [command]
    if not words or not all(isinstance(word, str | bytes | os.PathLike) for word in words):
        return False
    parts = re.split(r"\|\||&&|;(?![0-9;]*[HJ])", " ".join(map(os.fsdecode, words)))
    return all(_CLEARS.fullmatch(part.strip()) for part in parts if part.strip())


def clearing_result(function: str, args: tuple[Any, ...], options: dict[str, Any]) -> Any:
    """Returns the result of a call of `function`, such as "os.system", if it only clears the terminal, or else None."""
    command = args[0] if args else next((options[key] for key in ("args", "command", "cmd") if key in options), ())
    return _RESULTS[function](command, options) if function in _RESULTS and _only_clears(command) else None


def _nothing(options: dict[str, Any]) -> str | bytes:
    return "" if any(map(options.get, ("text", "universal_newlines", "encoding", "errors"))) else b""


def _captured(options: dict[str, Any]) -> tuple[Any, ...]:
    """Returns what the caller gets of stdout and of stderr."""
    are_piped = (options.get("capture_output") or options.get(name) == subprocess.PIPE for name in ("stdout", "stderr"))
    return tuple(_nothing(options) if is_piped else None for is_piped in are_piped)


class _Ended:
    """A `subprocess.Popen` whose command has succeeded."""

    returncode = 0

    def __init__(self, command: Any, options: dict[str, Any]) -> None:
        self.args, self._output = command, _captured(options)
        self.stdout, self.stderr = (
            None if text is None else io.StringIO() if isinstance(text, str) else io.BytesIO() for text in self._output
        )

    def __enter__(self) -> _Ended:
        return self

    def __exit__(self, *raised: object) -> None:
        pass

    def poll(self) -> int:
        return 0

    def wait(self, timeout: float | None = None) -> int:
        return 0

    def communicate(self, input: object = None, timeout: float | None = None) -> tuple[Any, ...]:
        return self._output


_RESULTS: dict[str, Callable[[Any, dict[str, Any]], Any]] = {
    "os.popen": lambda *call: io.StringIO(),
    "os.system": lambda *call: 0,
    "subprocess.Popen": _Ended,
    "subprocess.call": lambda *call: 0,
    "subprocess.check_call": lambda *call: 0,
    "subprocess.check_output": lambda command, options: _nothing(options),
    "subprocess.getoutput": lambda *call: "",
    "subprocess.getstatusoutput": lambda *call: (0, ""),
    "subprocess.run": lambda command, options: subprocess.CompletedProcess(command, 0, *_captured(options)),
}
