"""Reads a history in any supported format, which is detected from the file's first lines.

bytes --gzip, UTF-16--> lines --+--> JSON --+--> history_file: operations
                                +--> EDN ---+--> jepsen_events: events
                                +--> a log -+
"""

from __future__ import annotations

import collections
import contextlib
import gzip
import io
import itertools
import re
import zlib
from collections.abc import Iterator
from typing import IO, Any, Final

from labrpc.errors import UsageError
from tester.base.stored_files import encoding_of
from tester.histories.history_file import History, history_of, lines_of
from tester.histories.jepsen import refuse_list_append
from tester.histories.jepsen_events import JepsenEvent, edn_events, json_events, log_events
from tester.histories.json_values import read_values

FORMATS: Final = ("auto", "jsonl", "edn")

_JSON: Final = re.compile(r'\[?\s*\{\s*["}]')
_EDN: Final = re.compile(r"[\[(]?[\s,]*([{;\])]|#[\w:])")
_REMARK: Final = re.compile(r"```|~~~|#|//")
"""The start of a code fence or of a comment, which JSON does not have."""
_SNIFFED_LINES: Final = 3
_MOST_GZIP_LAYERS: Final = 20
"""A download may compress a file a second time. Hundreds of layers would exhaust Python's stack."""


def read_any(file: IO[bytes], model_name: str | None = None, file_format: str = "auto") -> History | list[JepsenEvent]:
    """Reads `file`. Returns a `History` if it is in the lab's own format, and otherwise its Jepsen events.

    Raises:
        UsageError: the file is in neither format.
        OSError: the file cannot be read.
    """
    with _refused_if_damaged():
        return _read(_text_lines(file), model_name, file_format)


def check_length(file: IO[bytes]) -> None:
    """Raises `UsageError` if `file` is too long for `read_any`. It parses nothing, so it finds that out much sooner."""
    with _refused_if_damaged():
        collections.deque(_text_lines(file), maxlen=0)


@contextlib.contextmanager
def _refused_if_damaged() -> Iterator[None]:
    try:
        yield
    except (EOFError, zlib.error, UnicodeError) as error:
        raise UsageError(f"it is damaged or truncated: {error}") from error


def _text_lines(file: Any, layers: int = 0) -> Iterator[str]:
    buffered = io.BufferedReader(file)
    head = buffered.peek(6)
    if head.startswith(b"\x1f\x8b"):
        if layers == _MOST_GZIP_LAYERS:
            raise UsageError(f"it was compressed with gzip more than {_MOST_GZIP_LAYERS} times; decompress it first")
        return _text_lines(gzip.GzipFile(fileobj=buffered, mode="rb"), layers + 1)
    if head.startswith(b"JEPSEN"):
        raise UsageError("it is Jepsen's binary store; check the history.edn or history.txt beside it")
    if (encoding := encoding_of(head)) != "utf-8":
        text = io.TextIOWrapper(buffered, encoding)
        text.read(1)  # the byte-order mark
        return lines_of(text)
    return lines_of(buffered, strict=False)


def _read(lines: Iterator[str], model_name: str | None, file_format: str) -> History | list[JepsenEvent]:
    lines, ahead = itertools.tee(lines)
    beginning = "\n".join(itertools.islice(filter(None, map(str.strip, ahead)), _SNIFFED_LINES))
    del ahead  # otherwise `tee` would buffer every line
    if not beginning:
        raise UsageError("it is empty")
    if file_format == "jsonl" or (file_format == "auto" and _JSON.match(beginning)):
        values = read_values(lines)
        first: tuple[int, Any] = next(values, (1, {}))
        if isinstance(first[1], dict) and first[1].keys() & {"format", "input"}:
            return history_of(itertools.chain([first], values), model_name)
        events = list(json_events(itertools.chain([first], values)))
    else:
        events = list((edn_events if _EDN.match(beginning) else log_events)(lines))
    if not any(event.type != "info" for event in events):
        if _REMARK.match(beginning):
            raise UsageError("it begins with a comment or a code fence; remove all text around the operations")
        raise UsageError("it contains no client's operation in the lab's format or in Jepsen's")
    refuse_list_append(events)
    return events
