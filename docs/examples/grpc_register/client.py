import queue

import grpc
import register_pb2
import register_pb2_grpc

OPTIONS = [("grpc.max_reconnect_backoff_ms", 500)]


class Client:
    def __init__(self, me):
        self.me, self.version = me, 0
        channels = [grpc.insecure_channel(f"{name}:5000", OPTIONS) for name in "abc"]
        self.stubs = [register_pb2_grpc.ReplicaStub(channel) for channel in channels]

    def ask_majority(self, methods, request):
        finished, replies = queue.Queue(), []
        for method in methods:
            method.future(request, timeout=1).add_done_callback(finished.put)
        for _ in methods:
            call = finished.get()
            if call.code() == grpc.StatusCode.OK:
                replies.append(call.result())
            if len(replies) == 2:
                return replies
        raise TimeoutError("no majority has answered")

    def newest(self):
        replies = self.ask_majority([stub.Load for stub in self.stubs], register_pb2.Nothing())
        return max(replies, key=lambda value: value.version)

    def write(self, text):
        self.version = (max(self.version, self.newest().version) // 10 + 1) * 10 + self.me
        self.ask_majority([stub.Store for stub in self.stubs], register_pb2.Value(version=self.version, text=text))

    def read(self):
        value = self.newest()
        self.ask_majority([stub.Store for stub in self.stubs], value)
        return value.text
