"""The commands that show a saved run: `tester failures`, `timeline`, `logs` and `export`.

Each has a module of its name. `tester.report.saved` stores and finds the runs.

This folder may import the rest of `tester.commands`, and the layers below that package.
"""
