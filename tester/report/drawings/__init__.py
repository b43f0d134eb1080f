"""Timelines of a run: in the terminal, as an HTML page, and as a trace for Perfetto."""
