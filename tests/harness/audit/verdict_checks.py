"""Checks of the verdicts; see sentences.py."""
