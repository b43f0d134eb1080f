"""Virtual time: a coordinator that drives hosts, each of which is a deterministic machine.

    Coordinator (event queue, network, disks, journal)
        | step(now, limit, inbox) -> effects, clock, wake
    Host (green threads, own modules, own clock) -- in this process, or each in a child process

The seed, the test and the code under test determine the run. Where the hosts live makes no difference.

Within `labrpc`, this folder may import only the layers from `hosts` down.
"""
