"""Explains a run: finds its causes, and shows them in the terminal, as a page, or as a trace."""
