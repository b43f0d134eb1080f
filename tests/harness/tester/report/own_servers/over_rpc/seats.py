"""Sells numbered seats over RPCs. Its bug: two requests can read the same number before either has taken the lock."""

import threading
import time

from labrpc import ClientEnd, Disk, rpc


class BoxOffice:
    def __init__(self, disk: Disk):
        self.disk = disk
        self.sold = disk.load(0)
        self.lock = threading.Lock()

    @rpc
    def buy(self, count: int) -> int:
        seat = self.sold + count
        time.sleep(0.01)  # the payment
        with self.lock:
            self.disk.save(seat)
            self.sold = seat
        return seat


class Visitor:
    def __init__(self, servers: list[ClientEnd]):
        self.office = servers[0]

    def buy(self):
        return self.office.call("BoxOffice.buy", 1)
