"""Sockets and pipes on a virtual host. CPython's own `socket`, `selectors` and `asyncio` run on them unchanged.

    _socket.socket (socket_class.py) --descriptor--> OpenSocket (open_sockets.py) --> Channel, … (endpoints.py)
                                                                                        | Packet
                                           Stack (stack.py): ports, addresses <--> labrpc.simulation.packets

Nothing here can reach a real socket: of the real module only constants and pure functions are used.
"""
