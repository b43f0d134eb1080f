"""Drives a cluster by single steps, as `tester play` does.

`story.py` defines the steps, and `opening.py` provides the cluster: a new one, or that of a running test.

This folder may import the rest of `tester.engine`, and the layers below that package.
"""
