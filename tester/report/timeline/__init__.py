"""Timelines of a run, made from its journal alone: in the terminal, as an HTML page, and as a trace for Perfetto."""
