"""Lets one thread wait in a call while the test makes other calls, on a host or on the real system."""

import contextlib
import os
import select
import selectors
import socket
import threading

from socket_calls import Calls, PipeEnd

WAITS = "it waits"
MUCH = bytes(1 << 20)
"""More than the buffers of a connection hold, on either system."""
LONG = 1000
"""A timeout in seconds that never expires."""


def share(sent):
    return "all" if sent == len(MUCH) else "a part"


def fill(end):
    """Writes until the buffer is full. Returns whether there was any room."""
    had_room = False
    with contextlib.suppress(BlockingIOError):
        while os.write(end.fileno(), MUCH[:60_000]):
            had_room = True
    return had_room


def drain(end):
    with contextlib.suppress(OSError):
        while os.read(end.fileno(), len(MUCH)):
            pass


def watch(how, end, events, bell):
    """Waits for `events` of `end`, or for a byte in the pipe `bell`. Returns what is ready, in the terms of `how`."""
    names = {end.fileno(): "a", bell.fileno(): "bell"}
    if how == "select":
        reads, writes = ([end.fileno()] if events & kind else [] for kind in (select.POLLIN, select.POLLOUT))
        ready = select.select([*reads, bell.fileno()], writes, [], LONG)
        return [sorted(names[fd] for fd in fds) for fds in ready]
    if how in ("poll", "epoll"):
        poller = getattr(select, how)()
        poller.register(end, events)
        poller.register(bell, select.POLLIN)
        with poller if how == "epoll" else contextlib.nullcontext():
            ready = poller.poll()
        # Linux reports a reset before it frees the buffer, so whether there is room then is a matter of timing.
        return sorted((names[fd], found | select.POLLOUT if found & select.POLLERR else found) for fd, found in ready)
    with getattr(selectors, how)() as selector:
        selector.register(end, selectors.EVENT_READ if events == select.POLLIN else selectors.EVENT_WRITE)
        selector.register(bell, selectors.EVENT_READ)
        return sorted((names[key.fd], found) for key, found in selector.select(LONG))


class WaitingCalls(Calls):
    def __init__(self):
        super().__init__()
        self.names.update(MUCH=MUCH, LONG=LONG, share=share, fill=fill, drain=drain, watch=watch)
        self.names["bell"], self.names["rope"] = map(PipeEnd, os.pipe())
        self.names["quiet"], self.names["quiet_peer"] = socket.socketpair()
        self._outcome = WAITS
        self.thread, self.may_end = None, threading.Event()

    def begin(self, text, names):
        """Executes `text` on a thread of its own, which then stays until `may_end` is set."""

        def wait(own):
            self._outcome = Calls().do(text, own)
            self.may_end.wait()

        self.thread = threading.Thread(target=wait, args=[self.names | names], daemon=True)
        self.thread.start()

    def outcome(self):
        return self._outcome
