"""Finds the events and the lines of code that led to a verdict. Renderers only show what is found here."""
