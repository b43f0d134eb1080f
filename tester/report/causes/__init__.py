"""Finds the events and the lines of code that led to a failure. The modules that print a report only display them."""
