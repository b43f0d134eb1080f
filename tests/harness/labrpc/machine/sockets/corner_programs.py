"""Corners of sockets and of the standard library on which programs rely. Each method returns what it has seen."""

import os
import select
import socket
import struct
import threading
import time
import weakref

from socket_programs import outcome, serve

PORT = "localhost", 80


def pair():
    with socket.create_server(PORT) as listener:
        return socket.create_connection(PORT), listener.accept()[0]


def meanwhile(function, *args):
    """A list that gets the outcome of a call that blocks."""
    seen = []
    serve(lambda: seen.append(outcome(function, *args)))
    time.sleep(1)
    return seen


class Corners:
    def close_under_recv(self):
        near, far = pair()
        seen = meanwhile(far.recv, 1)
        far.close()
        time.sleep(1)
        near.send(b"x")
        return near.recv(1), seen

    def close_under_select_until_its_timeout(self):
        _near, far = pair()
        seen = meanwhile(select.select, [far], [], [], 3)
        far.close()
        time.sleep(1)
        early = list(seen)
        time.sleep(2)
        return early, seen == [([far], [], [])]

    def shutdown_under_accept(self):
        listener = socket.create_server(PORT)
        seen = meanwhile(listener.accept)
        listener.shutdown(socket.SHUT_RDWR)
        time.sleep(1)
        return seen, outcome(socket.create_connection, PORT)

    def shutdown_under_recvfrom(self):
        udp = socket.socket(type=socket.SOCK_DGRAM)
        udp.bind(PORT)
        seen = meanwhile(udp.recv, 1)
        told = outcome(udp.shutdown, socket.SHUT_RDWR)
        time.sleep(1)
        return told, seen

    def shutdown_after_both_have_finished(self):
        near, far = pair()
        far.close()
        return [outcome(near.shutdown, socket.SHUT_RDWR) for _ in range(2)]

    def connect_without_blocking(self):
        near = socket.socket()
        near.setblocking(False)
        refused = [time.sleep(1) or outcome(near.connect, PORT) for _ in range(2)]
        with socket.create_server(PORT):
            return refused, [outcome(near.connect, PORT) for _ in range(3)]

    def recv_after_a_refusal(self):
        near = socket.socket()
        return outcome(near.connect, PORT), outcome(near.recv, 1)

    def linger(self):
        near, far = pair()
        far.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        far.close()
        return outcome(near.recv, 1), outcome(far.settimeout, 1)

    def timeout_as_an_option(self):
        near, _far = pair()
        near.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 500_000))
        return outcome(near.recv, 1), near.getsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF) > 0

    def peers(self, count):
        with socket.create_server(PORT) as listener:
            accepted = [listener.accept() for _ in range(count)]
        return [address for _, address in accepted]

    def many_connections(self):
        with socket.create_server(PORT) as listener:
            ends = [(socket.create_connection(PORT), *listener.accept()) for _ in range(300)]
        return len({address for *_, address in ends}), all(near.getsockname() == address for near, _, address in ends)

    def sendall_to_a_slow_reader(self):
        near, far = pair()
        serve(lambda: [time.sleep(0.1) for _ in iter(lambda: far.recv(100_000), b"")])
        near.settimeout(1)
        return outcome(near.sendall, bytes(5_000_000))

    def subclass(self):
        class Framed(socket.socket):
            def send(self, text):
                self.sendall(text.encode() + b"\n")

        near, far = pair()
        Framed(fileno=near.detach()).send("hello")
        return far.recv(9)

    def full_pipe(self):
        read, write = os.pipe()
        seen = meanwhile(os.write, write, bytes(100_000))
        before = list(seen)
        os.close(write)
        count = sum(map(len, iter(lambda: os.read(read, 9999), b"")))
        time.sleep(1)
        return before, count, seen

    def busy_wait(self):
        near, far = pair()
        threading.Timer(3, far.send, (b"x",)).start()
        while not select.select([near], [], [], 0)[0]:
            pass
        return near.recv(1)

    def lock_as_a_signal(self):
        lock = threading.Lock()
        lock.acquire()
        threading.Timer(1, lock.release).start()
        return lock.acquire()

    def weak_set(self):
        events = [threading.Event() for _ in range(50)][::-1]
        return list(weakref.WeakSet(events)) == events
