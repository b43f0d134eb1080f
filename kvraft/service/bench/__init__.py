"""`kvraft bench`: measures the throughput and the latency of a cluster.

    command.py   the command line
    machine.py   facts about the machine: cores, kernel, how long an fsync takes
    report.py    the progress, the table at the end, and the comparison of two results

`kvraft.load` generates the load.

Within `kvraft.service`, this folder may import only the layers from `process` down.
"""
