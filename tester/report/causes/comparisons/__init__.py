"""Finds mistakes of omission, such as a field that is never restored, by comparing recorded states of a failed run.

Tracing executed statements back from the failure cannot find such a mistake, because the faulty statement is missing.

    compare.py         runs all comparisons
    restarts.py        compares a Raft's fields when it saved with its fields after a restart from that save
    state_machines.py  compares a service's fields before and after a snapshot, and between replicas
    stuck_work.py      finds where a request got stuck, and which thread should have moved it on
    failed_grpc_calls.py  finds the gRPC call whose exception has ended a thread
    relevance.py       decides whether wrong state concerns the verdict's servers, and precedes the failure
    differences.py     finds where two copies of a field differ
    source_facts.py    analyses the source for how it uses fields, and for what each thread does

This folder may import the rest of `tester.report.causes`, and the layers below that package.
"""
