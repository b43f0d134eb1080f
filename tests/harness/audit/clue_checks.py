"""Checks of the clues; see sentences.py."""
