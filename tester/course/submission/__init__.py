"""Reads one untrusted submission, and chooses its graded files."""
