import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc
import register_pb2
import register_pb2_grpc

SAVED = Path("value")


class Replica(register_pb2_grpc.ReplicaServicer):
    def __init__(self):
        self.lock = threading.Lock()
        self.value = register_pb2.Value.FromString(SAVED.read_bytes() if SAVED.exists() else b"")

    def Load(self, request, context):
        with self.lock:
            return self.value

    def Store(self, request, context):
        with self.lock:
            if request.version != self.value.version:
                Path("next").write_bytes(request.SerializeToString())
                Path("next").replace(SAVED)
                self.value = request
        return register_pb2.Nothing()


server = grpc.server(ThreadPoolExecutor(4))
register_pb2_grpc.add_ReplicaServicer_to_server(Replica(), server)
server.add_insecure_port("[::]:5000")
server.start()
server.wait_for_termination()
