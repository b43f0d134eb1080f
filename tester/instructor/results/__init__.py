"""Writes the results of a grading: the class page, tables and each student's report. Start with `write_results.py`.

Within `tester.instructor`, this folder may import only the layers from `similar` down.
"""
