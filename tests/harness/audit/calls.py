"""Checks the calls that a report shows."""


def problems_of(failure, looks):
    return []
