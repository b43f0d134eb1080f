"""Parses a journal's events into typed values: for the judge during a run, and for reports after it.

Within `tester`, this folder may import only `base` and `parts`.
"""
