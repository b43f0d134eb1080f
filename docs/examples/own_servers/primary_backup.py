"""A register on a primary and a backup. `Backup` can lose an acknowledged write; `MendedBackup` cannot."""

import threading

from labrpc import ClientEnd, rpc

Entry = tuple[int, str]  # A version and its value.


class Primary:
    """Numbers the writes, and answers only when the backup has confirmed what the answer rests on."""

    def __init__(self, servers: list[ClientEnd]) -> None:
        self.backup = servers[1]
        self.lock = threading.Lock()
        self.entry: Entry = (0, "")

    @rpc
    def write(self, value: str) -> int | None:
        with self.lock:
            entry = self.entry = (self.entry[0] + 1, value)
        return entry[0] if self.replicate(entry) else None

    @rpc
    def read(self, _: None) -> str | None:
        entry = self.entry
        return entry[1] if self.replicate(entry) else None

    def replicate(self, entry: Entry) -> bool:
        return bool(self.backup.call("Backup.store", entry, timeout=0.2))


class Backup:
    """Keeps the newest entry, and serves reads when the primary does not answer."""

    service_name = "Backup"  # of its subclass too

    def __init__(self) -> None:
        self.entry: Entry = (0, "")

    @rpc
    def store(self, entry: Entry) -> bool:
        if entry > self.entry:  # Messages may overtake each other.
            self.entry = entry  # The bug: another thread may have stored a newer entry since the check.
        return True

    @rpc
    def read(self, _: None) -> str:
        return self.entry[1]


class MendedBackup(Backup):
    """Checks and stores in one step."""

    def __init__(self) -> None:
        super().__init__()
        self.lock = threading.Lock()

    @rpc
    def store(self, entry: Entry) -> bool:
        with self.lock:
            return super().store(entry)


class Client:
    """A write goes to the primary and returns its version. A read fails over to the backup."""

    def __init__(self, servers: list[ClientEnd]) -> None:
        self.primary, self.backup = servers

    def write(self, value: str) -> int:
        if (version := self.primary.call("Primary.write", value, timeout=0.5)) is None:
            raise TimeoutError("the write may or may not have taken effect")
        return version

    def read(self) -> str:
        for server, method in (self.primary, "Primary.read"), (self.backup, "Backup.read"):
            if (value := server.call(method, None, timeout=0.5)) is not None:
                return value
        raise TimeoutError("neither server answers")
