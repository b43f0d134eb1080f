"""Prints what gRPC's clients and servers observe on 127.0.0.1. The same program runs on native grpcio and on a host.

Its arguments are free ports. The cases wait for events and not for fixed times, so a busy machine prints the same.
"""

import asyncio
import itertools
import logging
import queue
import socket
import sys
import threading
import time
from concurrent import futures

import grpc

CASES = []
FREE_PORTS = iter(map(int, sys.argv[1:]))
LONG = 60
"""A timeout in seconds that only a hang reaches."""


def case(function):
    CASES.append(function)
    return function


def service(**functions):
    """A function whose name is a kind of call, such as `unary_stream`, is of that kind. The others are unary."""
    handlers = {
        name: getattr(grpc, f"{name if 'stream' in name else 'unary_unary'}_rpc_method_handler")(function)
        for name, function in functions.items()
    }
    return grpc.method_handlers_generic_handler("S", handlers)


class Served:
    """A server, and a channel to it."""

    def __init__(self, handler, port=0, workers=4, channel_options=(), **options):
        self.server = grpc.server(futures.ThreadPoolExecutor(workers), [handler], **options)
        self.port = self.server.add_insecure_port(f"127.0.0.1:{port}")
        self.server.start()
        self.channel = channel_to(self.port, *channel_options)
        self.go = self.channel.unary_unary("/S/go")

    def __enter__(self):
        return self

    def __exit__(self, *raised):
        self.channel.close()
        self.server.stop(None)


def channel_to(port, *options):
    return grpc.insecure_channel(f"127.0.0.1:{port}", options)


def outcome(function, *args, **options):
    try:
        return function(*args, **options)
    except grpc.RpcError as error:
        return error.code().name if hasattr(error, "code") else "RpcError"
    except Exception as error:
        return type(error).__name__


def drained(stream):
    """Returns the messages of a stream, followed by its status."""
    messages = []
    outcome(messages.extend, stream)
    return [*messages, stream.code().name]


def echo(request, context):
    return request


class Held:
    """A handler that waits until it is released."""

    def __init__(self):
        self.started, self.ended, self.seen = queue.Queue(), threading.Event(), []
        self.released = threading.Event()

    def __call__(self, request, context):
        self.seen.append(request)
        if not context.add_callback(self.ended.set):
            self.ended.set()
        self.started.put(context)
        self.released.wait(LONG)
        return request

    def context(self):
        return self.started.get(timeout=LONG)


def until_it_starts(call, has_started):
    """Returns the outcome of `call(timeout)` for the first timeout that is long enough for the handler to start."""
    for timeout in (0.2 * 2**doublings for doublings in range(9)):
        result = call(timeout)
        if has_started():
            return result
    return "it never starts"


# ------------------------------------------------------------------ addresses and options


@case
def addresses_as_people_write_them():
    forms = "127.0.0.1:{}\n", "127.0.0.1: {}", "localhost:{}\r\n", "LOCALHOST:{}", "[::ffff:127.0.0.1]:{}"
    with Served(service(go=echo)) as served:
        channels = [grpc.insecure_channel(form.format(served.port)) for form in forms]
        return [outcome(channel.unary_unary("/S/go"), b"a", timeout=LONG) for channel in channels]


@case
def one_server_binds_a_port_twice():
    server = grpc.server(futures.ThreadPoolExecutor(1), [service(go=echo)])
    port = server.add_insecure_port("127.0.0.1:0")
    again = server.add_insecure_port(f"localhost:{port}")
    server.start()
    return again == port, channel_to(port).unary_unary("/S/go")(b"a"), server.stop(None).wait()


@case
def own_user_agent_comes_first():
    handler = service(go=lambda request, context: dict(context.invocation_metadata())["user-agent"].encode())
    with Served(handler, channel_options=[("grpc.primary_user_agent", "mine")]) as served:
        return served.go(b"").split()[:2]


# ------------------------------------------------------------------ calls and their statuses


@case
def replies():
    with Served(service(go=echo)) as it:
        missing = it.channel.unary_unary("/S/missing").future(b"")
        return it.go(b"a"), it.go(b""), it.go.future(b"b").result(), missing.code().name, missing.details()


@case
def statuses():
    def coded(request, context):
        context.set_code(grpc.StatusCode.NOT_FOUND)
        context.set_details("gone")
        return b"x"

    handlers = {
        "coded": coded,
        "raises": lambda request, context: 1 / 0,
        "aborts": lambda request, context: context.abort(grpc.StatusCode.ABORTED, "é\n%"),
        "none": lambda request, context: None,
    }
    with Served(service(**handlers)) as it:
        calls = [it.channel.unary_unary(f"/S/{name}").future(b"") for name in handlers]
        return [(call.code().name, call.details()) for call in calls]


@case
def serializers_that_fail():
    with Served(service(go=echo)) as it:
        broken = [{"request_serializer": lambda value: 1 / 0}, {"response_deserializer": lambda data: 1 / 0}]
        return [outcome(it.channel.unary_unary("/S/go", **each), b"a") for each in broken], outcome(it.go, "text")


@case
def metadata():
    def handle(request, context):
        context.send_initial_metadata([("first", "1")])
        context.set_trailing_metadata([("last-bin", b"\xff")])
        given = [(key, value[:11]) for key, value in context.invocation_metadata()]
        return repr(
            (sorted(given), context.peer().rpartition(":")[0], 0 < context.time_remaining() < 2 * LONG)
        ).encode()

    with Served(service(go=handle)) as it:
        reply, call = it.go.with_call(b"", metadata=[("k", "v"), ("k", "w"), ("k-bin", b"\0")], timeout=LONG)
        return reply, [(each.key, each.value) for each in (*call.initial_metadata(), *call.trailing_metadata())]


@case
def illegal_metadata():
    with Served(service(go=echo)) as it:
        pairs = [("Capital", "v"), ("k", "é"), ("k", 1), ("k-bin", "text")]
        return [outcome(it.go, b"a", metadata=[pair]) == b"a" for pair in pairs], it.go(b"a")


@case
def sizes():
    with Served(service(go=echo, big=lambda request, context: bytes(5 << 20))) as it:
        big = it.channel.unary_unary("/S/big")
        defaults = len(it.go(bytes(1 << 20))), outcome(it.go, bytes(5 << 20)), outcome(big, b"")
    limits = [("grpc.max_receive_message_length", -1), ("grpc.max_send_message_length", 6 << 20)]
    with Served(service(go=echo), options=limits, channel_options=limits) as it:
        return defaults, len(it.go(bytes(5 << 20))), outcome(it.go, bytes(7 << 20))


@case
def compression():
    with Served(service(go=echo), compression=grpc.Compression.Gzip) as it:
        return it.go(b"a" * 99, compression=grpc.Compression.Deflate) == b"a" * 99


@case
def interceptors():
    class Client(grpc.UnaryUnaryClientInterceptor, grpc.UnaryStreamClientInterceptor):
        def intercept_unary_unary(self, proceed, details, request):
            return proceed(details, request + b"!")

        intercept_unary_stream = intercept_unary_unary

    class Server(grpc.ServerInterceptor):
        def intercept_service(self, proceed, details):
            seen.append(details.method)
            return proceed(details)

    seen = []
    with Served(service(go=echo, unary_stream=lambda request, context: iter([request])), interceptors=[Server()]) as it:
        channel = grpc.intercept_channel(it.channel, Client())
        return channel.unary_unary("/S/go")(b"a"), list(channel.unary_stream("/S/unary_stream")(b"b")), seen


# ------------------------------------------------------------------ deadlines, cancellation and the pool


@case
def a_handler_outlives_its_deadline():
    with Served(service(go=(held := Held()))) as it:
        result = until_it_starts(lambda timeout: outcome(it.go, b"a", timeout=timeout), lambda: held.seen)
        facts = result, held.ended.wait(LONG), held.context().is_active(), outcome(it.go, b"", timeout=-1)
        held.released.set()
        return facts


@case
def a_full_pool_queues_calls_and_drops_those_that_end():
    with Served(service(go=(held := Held())), workers=1) as it:
        first = it.go.future(b"first")
        held.context()
        expired = outcome(it.go, b"expired", timeout=0.1)
        for _ in range(20):  # the pool is not needed for these, which let the server learn of the deadline
            outcome(it.channel.unary_unary("/S/missing"), b"")
        last = it.go.future(b"last")
        held.released.set()
        return expired, first.result(), last.result(), held.seen


@case
def a_limit_on_concurrent_calls():
    with Served(service(go=(held := Held())), maximum_concurrent_rpcs=1) as it:
        first = it.go.future(b"a")
        held.context()
        second = outcome(it.go, b"b")
        held.released.set()
        return second, first.result()


def ended_by(action):
    with Served(service(go=(held := Held()))) as it:
        calls = [it.go.future(b"a")]
        context = held.context()
        action(it, calls, context)
        facts = [(call.code().name, outcome(call.result)) for call in calls], held.ended.wait(LONG), context.is_active()
        held.released.set()
        return facts


@case
def the_client_cancels():
    return ended_by(lambda it, calls, context: calls[0].cancel())


@case
def the_server_cancels():
    return ended_by(lambda it, calls, context: context.cancel())


@case
def a_future_is_dropped():
    return ended_by(lambda it, calls, context: calls.clear())


@case
def the_channel_is_closed():
    with Served(service(go=echo)) as it:
        it.channel.close()
        return outcome(it.go, b""), ended_by(lambda it, calls, context: it.channel.close())


@case
def the_server_stops_at_once():
    return ended_by(lambda it, calls, context: it.server.stop(0))


@case
def the_server_stops_with_grace():
    with Served(service(go=(held := Held()))) as it:
        call = it.go.future(b"a")
        held.context()
        stopped = it.server.stop(LONG)
        has_stopped_early = stopped.is_set()
        held.released.set()
        return has_stopped_early, call.result(), stopped.wait(LONG), outcome(it.go, b"b")


@case
def a_callback_gets_the_reply():
    with Served(service(go=echo)) as it:
        replies, call = queue.Queue(), it.go.future(b"a")
        call.add_done_callback(lambda done: replies.put(done.result()))
        return replies.get(timeout=LONG)


# ------------------------------------------------------------------ streams


@case
def streams():
    handlers = service(
        unary_stream=lambda request, context: iter([request] * len(request)),
        stream_unary=lambda requests, context: b"".join(requests),
        stream_stream=lambda requests, context: (request * 2 for request in requests),
    )
    with Served(handlers) as it:
        down, up = it.channel.unary_stream("/S/unary_stream"), it.channel.stream_unary("/S/stream_unary")
        requests = queue.Queue()
        both, dialogue = it.channel.stream_stream("/S/stream_stream")(iter(requests.get, None)), []
        for request in (b"a", b"b", None):
            requests.put(request)
            dialogue.append(outcome(next, both))
        return drained(down(b"ab")), drained(down(b"")), up(iter([b"a", b"b"])), up.future(iter([])).result(), dialogue


@case
def a_stream_of_replies_fails():
    def handle(request, context):
        yield b"a"
        has_read.wait(LONG)
        raise KeyError(1)

    has_read = threading.Event()
    with Served(service(unary_stream=handle)) as it:
        stream = it.channel.unary_stream("/S/unary_stream")(b"")
        first = next(stream)
        has_read.set()
        return first, drained(stream), stream.details()


@case
def unread_replies_precede_an_error():
    def handle(request, context):
        context.add_callback(ended.set)
        yield from (b"a", b"b")
        context.abort(grpc.StatusCode.ABORTED, "no more")

    ended = threading.Event()
    with Served(service(unary_stream=handle, go=echo)) as it:
        stream = it.channel.unary_stream("/S/unary_stream")(b"")
        return ended.wait(LONG), it.go(b"later"), drained(stream)


@case
def a_stream_of_requests_fails():
    with Served(service(stream_unary=lambda requests, context: b"".join(requests))) as it:
        call = it.channel.stream_unary("/S/stream_unary").future(bytes(1 // number) for number in (1, 0))
        return call.code().name, call.details()


@case
def the_server_ends_an_endless_stream_of_requests():
    with Served(service(stream_unary=lambda requests, context: next(requests))) as it:
        return it.channel.stream_unary("/S/stream_unary")(itertools.repeat(b"a" * 9999))[:1]


@case
def the_client_ends_an_endless_stream_of_replies():
    def handle(request, context):
        context.add_callback(ended.set)
        return itertools.repeat(b"a" * 9999)

    ended = threading.Event()
    with Served(service(unary_stream=handle)) as it:
        stream = it.channel.unary_stream("/S/unary_stream")(b"")
        return next(stream)[:1], stream.cancel(), ended.wait(LONG), drained(stream)


class Flood:
    """An iterator over 40 MB, which is more than gRPC buffers."""

    def __init__(self):
        self.count = 0

    def __iter__(self):
        for self.count in range(1, 81):
            yield bytes(500_000)

    def is_blocked(self):
        """Waits until the first megabyte has been taken and no more is taken, and returns whether some is left."""
        before = None
        while before != self.count or self.count < 3:
            before = self.count
            time.sleep(0.2)
        return self.count < 80


@case
def unread_replies_block_the_server():
    flood = Flood()
    with Served(service(unary_stream=lambda request, context: iter(flood))) as it:
        stream = it.channel.unary_stream("/S/unary_stream")(b"")
        return flood.is_blocked(), sum(map(len, stream))


@case
def unread_requests_block_the_client():
    def handle(requests, context):
        released.wait(LONG)
        return b"%d" % sum(map(len, requests))

    flood, released = Flood(), threading.Event()
    with Served(service(stream_unary=handle)) as it:
        call = it.channel.stream_unary("/S/stream_unary").future(iter(flood))
        is_blocked = flood.is_blocked()
        released.set()
        return is_blocked, call.result()


# ------------------------------------------------------------------ connections


@case
def nobody_listens():
    with channel_to(next(FREE_PORTS)) as channel:
        go = channel.unary_unary("/S/go")
        return outcome(go, b"", timeout=LONG), outcome(go, b"", timeout=0.1, wait_for_ready=True)


@case
def the_peer_is_silent():
    with socket.create_server(("127.0.0.1", 0)) as silent, channel_to(silent.getsockname()[1]) as channel:
        return outcome(channel.unary_unary("/S/go"), b"", timeout=0.2)


@case
def the_port_is_taken():
    with socket.create_server(("127.0.0.1", 0)) as other:
        return outcome(Served, service(go=echo), other.getsockname()[1])


@case
def the_back_off_outlasts_the_outage():
    port, slow = next(FREE_PORTS), ("grpc.initial_reconnect_backoff_ms", 100_000)

    def is_answered(timeout, *options):
        with channel_to(port, *options) as channel:
            return outcome(channel.unary_unary("/S/go"), b"a", timeout=timeout) == b"a"

    with channel_to(port, slow) as failed:
        before = outcome(failed.unary_unary("/S/go"), b"a")
        with Served(service(go=echo), port):
            after = outcome(failed.unary_unary("/S/go"), b"a")
            apart = "grpc.use_local_subchannel_pool", 1
            return before, after, is_answered(0.3, slow), is_answered(LONG, slow, apart), is_answered(LONG)


@case
def a_channel_reconnects():
    port, states = next(FREE_PORTS), queue.Queue()

    def wait_for(name):
        while states.get(timeout=LONG).name != name:
            pass
        return name

    with channel_to(port, ("grpc.initial_reconnect_backoff_ms", 100)) as channel:
        go = channel.unary_unary("/S/go")
        channel.subscribe(states.put)
        seen = [wait_for("IDLE"), outcome(go, b""), wait_for("TRANSIENT_FAILURE")]
        waiting = go.future(b"waits", wait_for_ready=True)
        with Served(service(go=echo), port):
            seen += [waiting.result(), wait_for("READY")]
        seen.append(wait_for("IDLE"))
        with Served(service(go=echo), port):
            return [*seen, go(b"again"), grpc.channel_ready_future(channel).result(LONG)]


# ------------------------------------------------------------------ grpc.aio


def aio_case(function):
    """Runs `function(serve)`. `serve` starts a server with the handler `go`, and returns it and a channel to it."""

    async def main():
        async def serve(go, client_interceptors=None, **options):
            server = grpc.aio.server(handlers=[service(go=go)], **options)
            port = server.add_insecure_port("127.0.0.1:0")
            await server.start()
            opened.append((server, grpc.aio.insecure_channel(f"127.0.0.1:{port}", interceptors=client_interceptors)))
            return opened[-1]

        opened = []
        result = await function(serve)
        for server, channel in opened:
            await channel.close()
            await server.stop(None)
        return result

    def run():
        return asyncio.run(main())

    run.__name__ = function.__name__
    return case(run)


async def awaited(call):
    try:
        return await call
    except grpc.aio.AioRpcError as error:
        return error.code().name
    except asyncio.CancelledError:
        return "CancelledError"


@aio_case
async def aio_statuses(serve):
    async def go(request, context):
        if request == b"abort":
            await context.abort(grpc.StatusCode.ABORTED, "no", (("why", "so"),))
        if request == b"code":
            context.set_code(grpc.StatusCode.NOT_FOUND)
            context.set_details("gone")
        return {b"raise": lambda: {}[1], b"none": lambda: None}.get(request, lambda: request)()

    _, channel = await serve(go)
    calls = [channel.unary_unary("/S/go")(request) for request in (b"a", b"abort", b"code", b"raise", b"none")]
    calls.append(channel.unary_unary("/S/missing")(b""))
    return [(await awaited(call), await call.details(), list(await call.trailing_metadata())) for call in calls]


@aio_case
async def aio_abort_with_status(serve):
    class Status(grpc.Status):
        code, details, trailing_metadata = grpc.StatusCode.ABORTED, "no", (("why", "so"),)

    async def go(request, context):
        try:
            await context.abort_with_status(Status())
        except Exception as error:
            raised.put_nowait(type(error).__name__)
            raise
        raised.put_nowait(None)
        return request

    raised = asyncio.Queue()
    _, channel = await serve(go)
    call = channel.unary_unary("/S/go")(b"a")
    return await awaited(call), await call.details(), list(await call.trailing_metadata()), await raised.get()


@aio_case
async def aio_compression(serve):
    def plain(request, context):
        context.set_compression(grpc.Compression.Gzip)
        if request == b"off":
            context.disable_next_message_compression()
        return request * 99

    async def coroutine(request, context):
        return plain(request, context)

    methods = [(await serve(go))[1].unary_unary("/S/go") for go in (plain, coroutine)]
    return [await awaited(go(request)) == request * 99 for go in methods for request in (b"on", b"off")]


@aio_case
async def aio_metadata(serve):
    async def go(request, context):
        await context.send_initial_metadata((("first", "1"),))
        context.set_trailing_metadata((("last", "2"),))
        context.add_done_callback(lambda context: done.set())
        facts = dict(context.invocation_metadata())["k"], context.peer()[:14], context.time_remaining(), context.done()
        return repr(facts).encode()

    done = asyncio.Event()
    _, channel = await serve(go)
    call = channel.unary_unary("/S/go")(b"", metadata=(("k", "v"),))
    return await call, list(await call.initial_metadata()), list(await call.trailing_metadata()), await done.wait()


@aio_case
async def aio_handlers_may_be_plain_functions(serve):
    def go(request, context):
        if request:
            context.abort(grpc.StatusCode.ABORTED, "no")
        return b"%d" % (threading.current_thread() is threading.main_thread())

    _, channel = await serve(go)
    return [await awaited(channel.unary_unary("/S/go")(request)) for request in (b"", b"abort")]


@aio_case
async def aio_cancels_handlers(serve):
    async def go(request, context):
        events.put_nowait("started")
        try:
            await asyncio.sleep(LONG)
        except asyncio.CancelledError:
            events.put_nowait("cancelled")
            raise

    async def ended_by(action):
        server, channel = await serve(go)
        call = channel.unary_unary("/S/go")(b"")
        await events.get()
        await action(server, channel, call)
        return await awaited(call), await events.get()

    events = asyncio.Queue()
    return [
        await ended_by(lambda server, channel, call: asyncio.sleep(0, call.cancel())),
        await ended_by(lambda server, channel, call: channel.close()),
        await ended_by(lambda server, channel, call: server.stop(0)),
        await awaited((await serve(go))[1].unary_unary("/S/go")(b"", timeout=0.1)),
    ]


@aio_case
async def aio_interceptors(serve):
    class Client(grpc.aio.UnaryUnaryClientInterceptor):
        async def intercept_unary_unary(self, proceed, details, request):
            return await proceed(details, request + b"!")

    class Server(grpc.aio.ServerInterceptor):
        async def intercept_service(self, proceed, details):
            seen.append(details.method)
            return await proceed(details)

    seen = []
    _, channel = await serve(echo, [Client()], interceptors=[Server(), Server()])
    return await channel.unary_unary("/S/go")(b"a"), seen


@aio_case
async def aio_connections(serve):
    server, channel = await serve(echo)
    seen = [channel.get_state().name, await channel.channel_ready(), channel.get_state().name]
    seen += [await server.wait_for_termination(0.01), await server.stop(LONG), await server.wait_for_termination()]
    seen += [await awaited(channel.unary_unary("/S/go")(b"")), await channel.close(), channel.get_state().name]
    return [*seen, outcome(channel.unary_unary("/S/go"), b"")]


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)
    for each in CASES:
        print(each.__name__, each(), flush=True)
    print("end")
