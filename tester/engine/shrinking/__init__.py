"""Shrinks a failing run: finds the few faults and scheduling decisions that its failure needs.

failing run --run--> its decisions --delta_debugging--> the smallest run that fails alike --shrunk_run_file--> FILE

This folder may import the rest of `tester.engine`, and the layers below that package.
"""
