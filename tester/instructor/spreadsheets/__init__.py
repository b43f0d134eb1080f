"""Reads and writes spreadsheets and archives, as people and other programs save them.

Within `tester.instructor`, this folder may import only `course_folder`.
"""
