"""Reads recorded histories, ours and Jepsen's, so that `tester.porcupine` can check them.

Within `tester`, this folder may import only the layers from `trace`, `porcupine` and `programs` down.
"""
