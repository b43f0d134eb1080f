"""Draws the picture of the state at a failure, in 80 columns and readable without colour.

    trace, verdict --choice.py--> logs.py           the logs as boxes
                                  operations.py     the clients' operations as bars
                                  subject_table.py  the state of a lock, a transaction, a shard or a file

The logs are the servers' own if the run was recorded. Otherwise the picture shows what they sent or acknowledged.

This folder may import the rest of `tester.report.drawings`, and the layers below that package.
"""
