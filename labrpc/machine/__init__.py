"""What the code under test takes for Python and Linux.

    stdlib/           the standard modules that virtual and real hosts replace alike, such as sys, os and io
    virtual_stdlib/   those that depend on the scheduler or the seed, such as threading, time and random
    sockets/, grpc/   sockets, pipes and gRPC on the simulated network
    libraries/        lets the servers of other projects import installed libraries

These modules reach their host through the interfaces in `kernel.py` and `host_interface.py`, which the hosts implement.
`allowed_modules.py` lists what server code may import.

Within `labrpc`, this folder may import only the layers from `sandbox` and `simulation` down.
"""
