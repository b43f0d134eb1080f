"""Sockets and pipes on a virtual host. CPython's own `socket`, `selectors` and `asyncio` run on them unchanged.

    _socket.socket (socket_class.py) --descriptor--> OpenSocket (open_sockets.py) --> Channel, … (endpoints.py)
                                                                                        | Packet
                                           Stack (stack.py): ports, addresses <--> labrpc.simulation.packets

Nothing here can reach a real socket: of the real module only constants and pure functions are used.

A lost segment is sent again after 0.2 s, then after twice as long each time, up to 1.6 s. If a thread polls 50 times
without a result and without blocking, that poll waits for up to 10 ms. So outside `asyncio`, a busy wait for a socket
is not reported as a spin. As on Linux, closing with unread data resets the peer, and `shutdown` ends another thread's
`recv`, `accept`, `connect` or `select` while `close` does not.

This folder may import the rest of `labrpc.machine`, and the layers below that package.

Differences from Linux, besides those in the manual:

- `send` blocks or sends only part of the data when the peer has 256 KiB of unread data, regardless of `SO_SNDBUF`.
- A port can be reused as soon as it is closed. Two sockets can never share an address and port.
- Outside `asyncio`, a loop that polls a socket between pieces of other work is slower than on Linux.
- `SOCK_SEQPACKET`, urgent data and ancillary data raise `OSError`.
- `getservbyport`, `sethostname`, `CMSG_LEN`, `EPOLLRDHUP` and the like are missing.
- The only known service names are `domain`, `http` and `https`.
- An `epoll` stays open until `close`, and its own descriptor cannot be polled.
- `selectors.DefaultSelector` acts like an `epoll`, but has no descriptor, accepts files, and orders events like `poll`.
- Other hosts can reach a socket that is bound to a loopback address, even by using the name of the socket's host.
- If an open connection (one from before a restart, say) has the same peer address, `accept` reports another peer port.
- A backlog has no limit, and a pipe holds 64 KiB. Integers are not checked against the ranges of C.
- `MSG_PEEK` with `MSG_WAITALL` returns what has arrived.
- Before `connect`, `shutdown` fails with no effect. After a reset or a refusal, `bind` and `listen` may differ.
- A socket that is dropped without `close` gives no `ResourceWarning`. In a reference cycle it stays open.
"""
