"""gRPC on a virtual host. This package replaces grpcio's native module, and grpcio's Python code runs unchanged on it.

    stub -> grpc._channel -> Channel -> Connection == simulated TCP == Connection -> Server -> grpc._server

cygrpc.py        builds the host's module `grpc._cython.cygrpc` from the classes in the other files
python_layer.py  watches grpcio's Python code for the messages that it serializes and the exceptions that it catches
core.py          the one thread that serves all connections and timers of a host
operations.py    what grpcio asks a call to do, and the queue through which it learns that this is done
calls.py         one end of a call: its deadline, cancellation and flow control
connections.py   carries the frames of `labrpc.wire.grpc_frames`
channels.py      connects to a server, and reconnects with back-off
servers.py       accepts connections and calls, and shuts down
settings.py      reads addresses and options
aio_channels.py, aio_servers.py   the same for `grpc.aio`

The code in this package needs no locks, because the host switches threads in it only where a thread waits.

This folder may import the rest of `labrpc.machine`, and the layers below that package.

These are the smaller differences from native gRPC:

- A sender blocks when 4 MiB or 4,096 of its messages are unread. Native gRPC counts only bytes, and adapts its limit to
  the network.
- A second server cannot bind a port that is in use, whereas native gRPC on Linux lets it.
- In errors that gRPC itself reports, the text of `details()` and `debug_error_string()` may differ. Illegal characters
  in metadata always give the status `INTERNAL`, whereas some versions of native gRPC raise `ValueError`.
- A host accepts some values that native gRPC rejects: metadata and status details of 20 KB, the address `:5000`, and a
  numeric option of 2³². It also accepts a huge timeout, such as infinity or the `time_remaining()` of a call without a
  deadline. In native gRPC, such a timeout expires at once.
- The context of `grpc.aio` accepts an exception in place of text in `set_details`. After a deadline, `cancelled()` and
  `done()` are true, whereas natively they are false.
- A repeated field also allows `+=`, `index` and `count`. Maps and repeated messages allow `copy.copy`, and maps allow
  `copy.deepcopy`. An empty map's `get` accepts a key of the wrong type. An invalid operation may raise another type of
  exception.
"""
