"""Checks whether the history of a run is linearizable, a slice of the keys at a time, in bounded memory.

    history.jsonl --by key--> slices of some megabytes --one by one--> tester.porcupine --> linearizable, or the culprit

Keys are independent of each other, so a history is linearizable if the operations on each key are. Because each key has
a version, the checker needs no search. So it always decides, and has no time limit.
"""

from __future__ import annotations

import tempfile
import time
import zlib
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import msgspec

from tester.histories.history_file import Line
from tester.porcupine import (
    CheckResult,
    KvInput,
    KvOutput,
    Operation,
    check_operations,
    check_operations_verbose,
    kv_model,
    visualize_html,
)

SLICE_BYTES = 32 << 20
"""The size of one slice of the history: about 150,000 operations."""

MOST_SLICES = 200
"""The maximum number of slices, since all their files are open at the same time."""

MOST_DRAWN = 5_000
"""No HTML page is drawn for a key with more operations than this."""


@dataclass(frozen=True)
class Checked:
    """The result of the checker.

    Attributes:
        result: "ok", "illegal" or "unknown".
        operations, keys: how many it has checked.
        seconds: how long that took.
        explanation: one sentence, if the history is not linearizable or cannot be checked.
        key: the key whose operations are not linearizable.
        history: a file with the operations on that key alone.
        page: a page that shows them.
    """

    result: str
    operations: int
    keys: int
    seconds: float
    explanation: str | None = None
    key: str | None = None
    history: Path | None = None
    page: Path | None = None


class _KeyOnly(msgspec.Struct):
    key: str


class _LineOfKey(msgspec.Struct):
    input: _KeyOnly


_decode = msgspec.json.Decoder(Line[KvInput, KvOutput]).decode
_decode_key = msgspec.json.Decoder(_LineOfKey).decode


def check(
    history: Path, *, slice_bytes: int = SLICE_BYTES, on_slice: Callable[[int, int], Any] | None = None
) -> Checked:
    """Checks whether the history in a file is linearizable.

    If the operations on some key are not, writes them to culprit.jsonl in the same folder.

    Args:
        on_slice: called after each slice with (slices checked, total number of slices).
    """
    began = time.monotonic()
    operations = keys = 0
    try:
        size = history.stat().st_size
        slices = min(size // slice_bytes + 1, MOST_SLICES)
        with tempfile.TemporaryDirectory(prefix="slices-", dir=history.parent) as folder:
            paths = [history] if slices == 1 else _split(history, Path(folder), slices)
            for number, path in enumerate(paths):
                found = _by_key(path, has_head=slices == 1)
                for key in sorted(found):
                    part = found.pop(key)
                    operations += len(part)
                    keys += 1
                    part.sort(key=lambda operation: operation.call_time)
                    if check_operations(kv_model(), part) is not CheckResult.OK:
                        result, info = check_operations_verbose(kv_model(), part)
                        seconds = time.monotonic() - began
                        place = _keep(history, key)
                        page = None
                        if len(part) <= MOST_DRAWN:
                            page = history.with_name("culprit.html")
                            page.write_text(visualize_html(kv_model(), info, time_unit="ns"), encoding="utf-8")
                        return Checked(result.value, operations, keys, seconds, info.explanation, key, place, page)
                if on_slice is not None:
                    on_slice(number + 1, len(paths))
    except (OSError, msgspec.DecodeError) as error:
        reason = f"{history} cannot be checked: {error}"
        return Checked(CheckResult.UNKNOWN.value, operations, keys, time.monotonic() - began, reason)
    return Checked(CheckResult.OK.value, operations, keys, time.monotonic() - began)


def _lines(path: Path, *, has_head: bool) -> Iterator[bytes]:
    with open(path, "rb") as file:
        if has_head:
            next(file, None)
        yield from file


def _split(history: Path, folder: Path, slices: int) -> list[Path]:
    """Splits the history into `slices` files, and returns their paths. All operations on a key go to the same file."""
    paths = [folder / f"{number}.jsonl" for number in range(slices)]
    with ExitStack() as stack:
        files = [stack.enter_context(open(path, "wb", buffering=1 << 16)) for path in paths]
        for line in _lines(history, has_head=True):
            files[zlib.crc32(_decode_key(line).input.key.encode()) % slices].write(line)
    return paths


def _by_key(path: Path, *, has_head: bool) -> dict[str, list[Operation]]:
    found: dict[str, list[Operation]] = {}
    for text in _lines(path, has_head=has_head):
        line = _decode(text)
        operation = Operation(line.client, line.input, line.call, line.output, line.returned)
        found.setdefault(line.input.key, []).append(operation)
    return found


def _keep(history: Path, key: str) -> Path:
    """Copies the operations on `key` to culprit.jsonl beside the history, and returns its path."""
    place = history.with_name("culprit.jsonl")
    with open(history, "rb") as file, open(place, "wb") as kept:
        kept.write(next(file))
        kept.writelines(line for line in file if _decode_key(line).input.key == key)
    return place
