"""Observes the code under test while it runs. Nothing here takes virtual time or draws a random number."""
