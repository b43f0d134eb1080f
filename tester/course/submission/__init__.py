"""Reads one untrusted submission, and chooses its graded files.

Within `tester.course`, this folder may import only `settings` and `commands`.
"""
