"""Timelines of a run: in the terminal, as an HTML page, and as a trace for Perfetto.

Within `tester.report`, this folder may import only the layers from `story` down.
"""
