"""Observes the code under test while it runs. Nothing here takes virtual time or draws a random number.

`recording/` notes which lines ran, and `replay/` stops or replays a single host. They do not import each other. Both
may import the race detector in `races/`.

Within `labrpc`, this folder may import only the layers from `virtual` and `real` down.
"""
