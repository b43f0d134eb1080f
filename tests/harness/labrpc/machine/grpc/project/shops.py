"""A gRPC server and its clients, each in a synchronous form and in one for `grpc.aio`."""

import asyncio
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import grpc
import shop_pb2
import shop_pb2_grpc


class Shop(shop_pb2_grpc.ShopServicer):
    def __init__(self):
        self.orders = []
        self.server = grpc.server(ThreadPoolExecutor(1))
        shop_pb2_grpc.add_ShopServicer_to_server(self, self.server)
        self.server.add_insecure_port("[::]:5000")
        self.server.start()

    def Buy(self, request, context):
        self.orders.append(request.count)
        if request.count < 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "too few")
        if request.count > 1000:
            threading.Event().wait()
        price = request.count * 3 + 100 // request.count
        return shop_pb2.Bill(price=price)

    def Watch(self, request, context):
        for price in range(request.count):
            yield shop_pb2.Bill(price=price)

    def counts(self):
        return self.orders

    def audit(self):
        if self.orders[-1] > 5:
            raise ValueError("too many")


class AioShop(shop_pb2_grpc.ShopServicer):
    def __init__(self):
        threading.Thread(target=lambda: asyncio.run(self.serve()), daemon=True).start()

    async def serve(self):
        server = grpc.aio.server()
        shop_pb2_grpc.add_ShopServicer_to_server(self, server)
        server.add_insecure_port("[::]:5000")
        await server.start()
        await server.wait_for_termination()

    async def Buy(self, request, context):
        price = request.count * 3 + 100 // request.count
        return shop_pb2.Bill(price=price)


class Errand:
    def run(self):
        self.stubs = [shop_pb2_grpc.ShopStub(grpc.insecure_channel("0:5000", [("grpc.use_local_subchannel_pool", 1)]))]
        self.stubs[0].Buy(shop_pb2.Order(count=1))


class Customer:
    def __init__(self):
        self.stub = shop_pb2_grpc.ShopStub(grpc.insecure_channel("0:5000"))

    def attempt(self, count, timeout=None, method="Buy", target=None):
        """Returns the price, or the name of the status."""
        stub = shop_pb2_grpc.ShopStub(grpc.insecure_channel(target)) if target else self.stub
        try:
            return getattr(stub, method)(shop_pb2.Order(count=count), timeout=timeout).price
        except grpc.RpcError as error:
            return error.code().name

    def insist(self):
        while self.attempt(1) == "UNAVAILABLE":
            pass

    def buy_gifts(self):
        large = shop_pb2.Item(name="hat", size=shop_pb2.LARGE)
        self.stub.Buy(shop_pb2.Order(count=1, items=[large], gifts={"Ann": shop_pb2.Item()}))

    def watch(self, count):
        return [bill.price for bill in self.stub.Watch(shop_pb2.Order(count=count))]

    def blocking(self, wanted):
        doubled = wanted * 2
        bill = self.stub.Buy(shop_pb2.Order(count=doubled))
        self.check(bill)

    def with_a_future(self, wanted):
        doubled = wanted * 2
        call = self.stub.Buy.future(shop_pb2.Order(count=doubled))
        self.check(call.result())

    async def with_aio(self, wanted):
        doubled = wanted * 2
        async with grpc.aio.insecure_channel("0:5000") as channel:
            self.check(await shop_pb2_grpc.ShopStub(channel).Buy(shop_pb2.Order(count=doubled)))

    def drop_channels_and_calls(self):
        for _ in range(3):
            Customer().attempt(1)
            self.helper = Customer()
            self.helper.attempt(1)
            calls = []
            calls.append(self.stub.Buy.future(shop_pb2.Order(count=1)))
            calls = None
            thread = threading.Thread(target=Errand().run)
            thread.start()
            thread.join()

    def check(self, bill):
        if bill.price > 30:
            raise ValueError("too expensive")

    async def watch_with_aio(self):
        async with grpc.aio.insecure_channel("0:5000") as channel:
            await shop_pb2_grpc.ShopStub(channel).Watch(shop_pb2.Order()).read()

    def speak_http(self):
        with socket.create_connection(("0", 5000)) as line:
            line.recv(999)
            line.sendall(b"GET / HTTP/1.1")
            return line.recv(999)

    def evaluate(self, expression):
        eval(expression)

    def buy_on_a_dropped_channel(self):
        def stub():
            return shop_pb2_grpc.ShopStub(grpc.aio.insecure_channel("0:5000"))

        async def buy():
            return await stub().Buy(shop_pb2.Order(count=1))

        return asyncio.run(buy()).price

    def value_of(self, expression):
        return eval(expression)


class SilentShop(Shop):
    def Buy(self, request, context):
        shop_pb2.Bill(price=1)

    def Watch(self, request, context):
        pass


class SilentAioShop(AioShop):
    async def Buy(self, request, context):
        shop_pb2.Bill(price=1)
