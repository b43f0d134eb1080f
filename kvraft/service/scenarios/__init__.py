"""`kvraft scenario`: a cluster of real processes, real faults, and a verdict.

    plan (from a seed) ──> faults ──> proxies in all links, nodes' processes, disks, clocks
    clients (kvraft.load) ──operations──> nodes
            └──> history.jsonl ──> linearizable?    nothing lost?    answered again in time?

Start with `driver.py`, which runs a scenario, and `faults.py`, which injects and undoes each fault. The plans, the
figures, the live screen and the page are in `tester.load`, which `tester scenario` uses too. From the tester, this
folder may import only `load`, `histories`, `porcupine` and the layers below them.

Within `kvraft.service`, this folder may import only the layers from `process` down.
"""
