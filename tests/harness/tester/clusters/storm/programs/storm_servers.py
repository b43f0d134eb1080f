"""Servers for the tests of storms: one that measures what is done to it, and a counter with its mutants."""

import threading
import time

from labrpc import rpc


class Probe:
    def __init__(self, servers, disk=None):
        self.servers, self.disk, self.mu = servers, disk, threading.Lock()
        self.arrivals = []

    @rpc
    def ping(self, seconds: float) -> bool:
        self.arrivals.append(time.monotonic())
        time.sleep(seconds)
        return True

    @rpc
    def hang(self, _: None) -> bool:
        return threading.Event().wait()

    def heard(self):
        return self.arrivals

    def now(self):
        return time.monotonic()

    def nap(self, seconds):
        time.sleep(seconds)

    def round_trip(self, server):
        """In ms; None if no answer comes."""
        began = time.monotonic()
        return _since(began) if self.servers[server].call("Probe.ping", 0.0, timeout=5) else None

    def send(self, server, method, args):
        self.servers[server].call(f"Probe.{method}", args, timeout=0.01)

    def chatter(self, server, pause, seconds):
        def talk(end):
            while time.monotonic() < end:
                self.round_trip(server)
                time.sleep(pause)

        threading.Thread(target=talk, args=(time.monotonic() + seconds,), daemon=True).start()

    def save(self):
        """How many ms it takes."""
        began = time.monotonic()
        self.disk.save(1)
        return _since(began)

    def lock(self):
        """How many ms it takes to get a free lock."""
        began = time.monotonic()
        with self.mu:
            return _since(began)


def _since(began):
    return round((time.monotonic() - began) * 1000)


class Counter:
    """Counts each request once, and tells it its number."""

    service_name = "Counter"

    def __init__(self, disk):
        self.disk, self.mu = disk, threading.Lock()
        self.requests = disk.load([])

    @rpc
    def add(self, request: str) -> int:
        with self.mu:
            if self.is_new(request):
                self.requests.append(request)
                self.save()
            return len(self.requests) - self.requests[::-1].index(request)

    def is_new(self, request):
        return request not in self.requests

    def save(self):
        self.disk.save(self.requests)


class CounterThatSavesNothing(Counter):
    def save(self):
        pass


class CounterThatCountsCopies(Counter):
    def is_new(self, request):
        return True


class Client:
    def __init__(self, name, servers):
        self.name, self.server, self.requests = name, servers[0], 0

    def add(self):
        self.requests += 1
        while not (number := self.server.call("Counter.add", f"{self.name} {self.requests}", timeout=1)):
            time.sleep(0.2)
        return number
