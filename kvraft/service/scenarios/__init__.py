"""`kvraft scenario`: a cluster of real processes, real faults, and a verdict.

    plan (from a seed) ──> faults ──> proxies in all links, nodes' processes, disks, clocks
    clients (kvraft.load) ──operations──> nodes
            └──> history.jsonl ──> linearizable?    nothing lost?    answered again in time?

    faults.py                      the faults, and how each is undone
    member_changes.py              removes and adds nodes, for faults that change the membership
    proxy.py, network.py           faulty links between nodes, and from clients to nodes
    faulty_node.py, clock.py, disk.py   a node whose disk, clock and processor can be impaired
    nodes.py                       the processes of all nodes
    direct_reads.py                sends gets to every node, even one that does not lead
    measured_clients.py            clients that serve their metrics
    recording.py, verdict.py       what clients saw, and whether it is linearizable
    recovery_promise.py            whether the cluster answered again in time
    driver.py                      runs a scenario
    display.py                     the plan and the result on the terminal
    commands.py                    the command line

The plans, the figures, the live screen and the page are in `tester.load`, which `tester scenario` uses too.

This package is a tool for testing, and for operators of the service. Nothing in kvraft.service depends on it.
"""
