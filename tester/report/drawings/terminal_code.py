"""Lists the recorded changes of fields in the terminal, for `tester timeline --watch`."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from rich.text import Text

from labrpc.analysis.recording.recording import Change, Recording
from labrpc.base.host_names import host_title
from labrpc.base.thread_names import thread_title
from labrpc.errors import UsageError
from labrpc.virtual.untrusted_child import harmless
from tester.base.text import shortened, some
from tester.trace.source_lines import SourceLines


def watch_lines(
    recording: Recording, names: Sequence[str], *, width: int, hosts: Collection[str], start: int, end: int | None
) -> Iterator[Text]:
    """Yields a line for each change of the fields `names` from `start` to `end` ns. A name may omit its class.

    Raises:
        UsageError: there is no such field.
    """
    wanted = _fields_named(recording, names)
    changes = [
        change for change in recording.changes if change.field in wanted and (not hosts or change.origin.host in hosts)
    ]
    changes.sort(key=lambda change: change.origin.at)
    source = SourceLines(recording.sources)
    longest = max((len(change.text) for change in changes), default=0)
    room = max(24, min(width // 3, longest))
    for change in changes:
        if start <= change.origin.at and (end is None or change.origin.at <= end):
            yield _line(change, room, source)


def _fields_named(recording: Recording, names: Sequence[str]) -> set[str]:
    fields = sorted({change.field for change in recording.changes} - {""})
    wanted = set()
    for name in names:
        found = [field for field in fields if f".{field}".endswith(f".{name}")]
        if not found:
            raise UsageError(
                f"no server or client has an attribute {name}; recorded attributes: {some(fields, 60) or 'none'}"
            )
        wanted.update(found)
    return wanted


def _line(change: Change, room: int, source: SourceLines) -> Text:
    """Shows when and where `change` was made. Its text gets `room` columns."""
    origin = change.origin
    line = Text(f"{origin.at / 1e9:10.4f}  {host_title(origin.host)}  ")
    line.append(f"{shortened(harmless(change.text, 1000), room):<{room}}  ", "bold")
    if origin.stack:
        line.append(f"{origin.stack[0]} in {source[origin.stack[0]].function}", "cyan")
        line.append(f", {thread_title(harmless(origin.thread, 100))}", "dim")
    else:
        line.append("when the recording began", "dim")
    return line
