"""`kvraft scenario`: a cluster of real processes, real faults, and a verdict.

    plan (from a seed) ──> faults ──> proxies in all links, nodes' processes, disks, clocks
    clients (kvraft.load) ──operations──> nodes
            └──> history.jsonl ──> linearizable?    nothing lost?    answered again in time?

    plans.py                       the scenarios, and their plans, which are drawn from a seed
    faults.py                      the faults, and how each is undone
    member_changes.py              removes and adds nodes, for faults that change the membership
    proxy.py, network.py           faulty links between nodes, and from clients to nodes
    faulty_node.py, clock.py, disk.py   a node whose disk, clock and processor can be impaired
    nodes.py                       the processes of all nodes
    direct_reads.py                sends gets to every node, even one that does not lead
    measured_clients.py            clients that serve their metrics
    recording.py, verdict.py       what clients saw, and whether it is linearizable
    backlog.py                     whether the clients kept up with their rate
    outcome.py                     which properties held
    driver.py                      runs a scenario
    display.py, report.py, page/   the output on the terminal, and as a page
    commands.py                    the command line

It is a tool for testing, and for operators of the service. Nothing in kvraft.service depends on it.
"""
