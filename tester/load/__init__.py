"""What `tester scenario` and `kvraft scenario` share. Each command runs its own servers and injects its own faults.

plans.py ──steps──> a command's cluster ──operations──> load_statistics.py ──> screen.py, while it runs
                              │                                 │
                              └──faults──> recoveries.py, backlog.py ──> outcome.py ──> report.py, page/

Within `tester`, this folder may import only the layers from `trace`, `porcupine` and `programs` down.
"""
