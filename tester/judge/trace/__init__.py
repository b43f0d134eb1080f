"""Reads a journal into values, for the judge while the run goes on and for reports after it."""
