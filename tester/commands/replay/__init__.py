"""Repeats a run for inspection: up to a given time, under pdb, or with one server alone."""
