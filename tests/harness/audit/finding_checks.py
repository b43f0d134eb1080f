"""Checks of the findings and the rows of timelines; see sentences.py."""
