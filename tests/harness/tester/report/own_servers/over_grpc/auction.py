"""Takes bids over gRPC, and answers with the highest one. Its bug: it compares the bids as text."""

from concurrent.futures import ThreadPoolExecutor

import grpc
from google.protobuf.wrappers_pb2 import Int32Value


class Auction:
    def __init__(self):
        self.highest = 0

    def bid(self, request, context):
        if str(request.value) > str(self.highest):
            self.highest = request.value
        return Int32Value(value=self.highest)


class Client:
    def __init__(self):
        self.channel = grpc.insecure_channel("auction:5000")
        self.method = self.channel.unary_unary("/Auction/Bid", Int32Value.SerializeToString, Int32Value.FromString)

    def bid(self, amount):
        return self.method(Int32Value(value=amount), timeout=1).value


if __name__ == "__main__":
    handler = grpc.unary_unary_rpc_method_handler(Auction().bid, Int32Value.FromString, Int32Value.SerializeToString)
    server = grpc.server(ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler("Auction", {"Bid": handler})])
    server.add_insecure_port("[::]:5000")
    server.start()
    server.wait_for_termination()
