import threading

from labrpc import ClientEnd, Disk, rpc


class Office:
    def __init__(self, disk: Disk) -> None:
        self.disk = disk
        self.last = disk.load(0)
        self.lock = threading.Lock()

    @rpc
    def take(self, count: int) -> int:
        last = self.last + count
        with self.lock:
            self.disk.save(last)
            self.last = last
        return last


class Customer:
    def __init__(self, servers: list[ClientEnd]) -> None:
        self.office = servers[0]

    def take(self) -> int:
        ticket = self.office.call("Office.take", 1, timeout=1)
        if ticket is None:
            raise TimeoutError("no answer")
        return ticket
