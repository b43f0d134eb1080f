"""Reads recorded histories, ours and Jepsen's, so that `tester.porcupine` can check them."""
