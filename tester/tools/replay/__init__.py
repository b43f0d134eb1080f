"""Repeats a run so that one can look into it: up to an instant, under pdb, or with one server alone."""
