"""Sockets on a virtual host. CPython's own `selectors`, `asyncio`, `socketserver` and `http` run on them unchanged.

    socket, select (modules.py) --> socket (socket_class.py) --> Channel, Listener, Mailbox (endpoints.py)
                                                                     | Packet
                                    Stack (stack.py): descriptors, ports, addresses <--> labrpc.simulation.packets

Nothing here can reach a real socket: of the real module only constants and pure functions are used.
"""
