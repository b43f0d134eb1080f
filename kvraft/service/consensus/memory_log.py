"""The log of a service node: a `Log` that also knows which entries have not been handed to the disk.

Commands are bytes, or None in the entry with which a leader begins its term. Nothing is encoded or copied here.
"""

from __future__ import annotations

from labrpc.wire.codec import CodecError
from raft.log import Log
from raft.messages import LogEntry

_ENTRY_BYTES = 16
"""About how many bytes an entry takes on the disk besides its command."""


class RecordedLog(Log):
    """A `Log` that is saved incrementally: each save holds only the changes since the previous save.

    Attributes:
        size: about how many bytes its entries take on the disk.
        cuts: how often entries have been removed from its end.
    """

    def __init__(self, last_included_index: int = 0, last_included_term: int = 0) -> None:
        super().__init__(last_included_index, last_included_term)
        self.size = 0
        self.cuts = 0
        # The lowest index that may differ from what was handed to the disk.
        self._unsaved_from = self.first_index

    @classmethod
    def from_saved(
        cls, last_included_index: int, last_included_term: int, entries: list[tuple[int, bytes | None]]
    ) -> RecordedLog:
        """Builds a log from saved `entries`, which are (term, command) pairs. They are marked as saved."""
        log = cls(last_included_index, last_included_term)
        log._entries = [LogEntry(term, command) for term, command in entries]
        log._encoded = [command or b"" for _, command in entries]
        log.size = sum(map(len, log._encoded)) + _ENTRY_BYTES * len(entries)
        log._unsaved_from = log.last_index + 1
        return log

    def append(self, entry: LogEntry) -> int:
        if entry.command is not None and type(entry.command) is not bytes:
            raise CodecError(f"a command of this log is bytes or None, not {type(entry.command).__name__}")
        self._entries.append(entry)
        self._encoded.append(entry.command or b"")  # the same object, so it costs no memory
        self.size += len(self._encoded[-1]) + _ENTRY_BYTES
        return self.last_index

    def truncate(self, index: int) -> None:
        self.size -= self._bytes_between(index, self.last_index)
        super().truncate(index)
        self._unsaved_from = min(self._unsaved_from, index)
        self.cuts += 1

    def compact(self, index: int) -> None:
        self.size -= self._bytes_between(self.first_index, index)
        super().compact(index)
        self._unsaved_from = max(self._unsaved_from, self.first_index)

    def entries_up_to(self, first: int, limit: int, most_bytes: int) -> list[LogEntry]:
        """Like `entries`, but returns only as many entries as fit into `most_bytes`. The first one always fits."""
        found = self.entries(first, limit)
        total = 0
        for count, entry in enumerate(found):
            total += len(entry.command or b"") + _ENTRY_BYTES
            if total > most_bytes and count:
                return found[:count]
        return found

    def take_unsaved(self) -> tuple[int, list[tuple[int, bytes | None]]]:
        """Returns the index of the first unsaved entry and all entries from there on, and marks them as saved."""
        first = max(self._unsaved_from, self.first_index)
        self._unsaved_from = self.last_index + 1
        return first, self.saved_form(first)

    def saved_form(self, first: int) -> list[tuple[int, bytes | None]]:
        """Returns the entries from index `first` on, as the (term, command) pairs that `from_saved` takes."""
        return [(entry.term, entry.command) for entry in self.entries(first, len(self._entries))]

    def _bytes_between(self, first: int, last: int) -> int:
        encoded = self._encoded[first - self.first_index : last + 1 - self.first_index]
        return sum(map(len, encoded)) + _ENTRY_BYTES * len(encoded)
