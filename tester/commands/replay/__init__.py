"""Repeats a run for inspection: up to a given time, under pdb, or with one server alone.

This folder may import the rest of `tester.commands`, and the layers below that package.
"""
