"""Servers and clients that use the standard library's network modules."""

import asyncio
import contextlib
import errno
import fcntl
import http.client
import http.server
import os
import select
import selectors
import socket
import socketserver
import threading
import time
import urllib.request
import xmlrpc.client
import xmlrpc.server

from labrpc import host_loop, rpc


def serve(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def outcome(function, *args):
    try:
        return function(*args)
    except OSError as error:
        return errno.errorcode.get(error.errno, type(error).__name__)


class Peer:
    """Does with its sockets what the test says."""

    def listen(self, port, address=""):
        self.listener = socket.create_server((address, port))

    def accept(self):
        self.socket, address = self.listener.accept()
        return address[0]

    def connect(self, host, port, timeout=None):
        self.socket = socket.socket()
        self.socket.settimeout(timeout)
        return outcome(self.socket.connect, (host, port))

    def udp(self, port):
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("", port))

    def do(self, method, *args):
        return outcome(getattr(self.socket, method), *args)

    def drop(self):
        del self.socket

    def read_all(self):
        return list(iter(lambda: self.socket.recv(1 << 20), b""))

    def ready(self, seconds):
        """Whether it is readable, by select, poll and selectors."""
        poll, selector = select.poll(), selectors.DefaultSelector()
        poll.register(self.socket, select.POLLIN)
        selector.register(self.socket, selectors.EVENT_READ)
        return [
            bool(each) for each in (select.select([self.socket], [], [], seconds)[0], poll.poll(0), selector.select(0))
        ]

    def pipe(self):
        read, write = os.pipe()
        fcntl.fcntl(read, fcntl.F_SETFL, os.O_NONBLOCK)
        assert not os.get_blocking(read)
        empty = outcome(os.read, read, 1)
        threading.Timer(1, os.write, (write, b"ab")).start()
        select.select([read], [], [])
        os.close(write)
        return empty, os.read(read, 9), os.read(read, 9)


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.path.encode())


class Upper(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(self.rfile.readline().upper())


class Libraries:
    def __init__(self):
        calls = xmlrpc.server.SimpleXMLRPCServer(("", 81), logRequests=False)
        calls.register_function(pow)
        for server in (
            http.server.ThreadingHTTPServer(("", 80), Page),
            calls,
            socketserver.ThreadingTCPServer(("", 82), Upper),
        ):
            serve(server.serve_forever)
        serve(asyncio.run, self._main())

    async def _main(self):
        async def reverse(reader, writer):
            writer.write((await reader.read())[::-1])
            await writer.drain()
            writer.close()

        async with await asyncio.start_server(reverse, "0.0.0.0", 83) as server:
            await server.serve_forever()


class User:
    def use_all(self, host):
        time.sleep(0.5)
        web = http.client.HTTPConnection(host, 80)
        web.request("GET", "/a")
        with socket.create_connection((host, 82)) as line:
            line.sendall(b"word\n")
            upper = line.makefile().readline()
        power = xmlrpc.client.ServerProxy(f"http://{host}:81").pow(2, 5)
        page = urllib.request.urlopen(f"http://{host}/b").read()
        return web.getresponse().read(), page, power, upper, asyncio.run(self._reverse(host))

    async def _reverse(self, host):
        reader, writer = await asyncio.open_connection(host, 83)
        writer.write(b"ab" * 300_000)
        writer.write_eof()
        answer = await asyncio.wait_for(reader.read(), 25)
        writer.close()
        return answer == b"ba" * 300_000


class Coroutines:
    def __init__(self, servers):
        self.servers = servers
        host_loop()

    @rpc
    async def double(self, number: int) -> int:
        await asyncio.sleep(1)
        return 2 * number

    async def ask_all(self, count):
        began = time.monotonic()
        answers = await asyncio.gather(*(self.servers[1].acall("Coroutines.double", n, 3) for n in range(count)))
        return answers, round(time.monotonic() - began)

    def start_a_task_that_fails(self):
        asyncio.run_coroutine_threadsafe(divide(), host_loop())

    async def keep_a_task_that_fails(self):
        self.tasks = {task := asyncio.create_task(divide())}
        task.add_done_callback(self.tasks.discard)

    async def set_a_timer_that_fails(self):
        host_loop().call_later(0.1, divmod, 1, 0)

    def catch_on_a_thread(self):
        for coroutine in divide(), asyncio.wait_for(asyncio.Event().wait(), 0.1):
            with contextlib.suppress(ZeroDivisionError, TimeoutError):
                asyncio.run_coroutine_threadsafe(coroutine, host_loop()).result()

    async def catch_later(self):
        task = asyncio.create_task(divide())
        await asyncio.sleep(0.5)
        with contextlib.suppress(ZeroDivisionError):
            await task

    async def use_a_thread(self):
        return await asyncio.to_thread(divmod, 7, 2)

    async def start_a_ticker(self):
        self.ticker = asyncio.create_task(self.tick())

    async def tick(self):
        while True:
            await self.double(1)

    async def forget_an_await(self):
        self.servers[1].acall("Coroutines.double", 1)

    def keep_a_coroutine(self):
        self.not_begun = divide()

    def kill(self):
        pass


async def divide():
    return 1 / 0
