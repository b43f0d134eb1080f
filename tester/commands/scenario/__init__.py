"""`tester scenario`: runs a student's store, or their bare Raft, under load and faults.

    command.py ──settings.py──> pytest ──> tests/scenario.py ──> stage.py: the cluster, faults.py and clients.py
                                   │                                │
                               plugin.py ──> viewer.py <────────────┘
                                                └──> the screen, metrics.py, summary.py and page.py

While the cluster answers nothing, silence.py takes the load and the faults off it.

A scenario is an ungraded test whose settings are in its name, so it is reported, replayed and shrunk like any other.

This folder may import the rest of `tester.commands`, and the layers below that package.
"""
