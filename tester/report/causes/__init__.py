"""Finds the events and the lines of code that led to a failure. The modules that print a report only display them.

    the verdict's events --dependencies.py--> executed statements --leads.py, shown_calls.py--> the calls to show

The call that breaks a rule is often correct, and only uses a value that an earlier call has spoiled (writers.py). The
graph cannot show code that is missing, so `comparisons/` looks for evidence of that.

Within `tester.report`, this folder may import only the layers from `subjects` down.
"""
