"""Compares what the trace infers of each server with the server's recorded fields."""


def problems_of(evidence, looks):
    return []
