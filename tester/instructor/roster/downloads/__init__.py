"""Reads what a course system exports: the submissions of a class, and lists of the students and of who was late.

This folder may import the rest of `tester.instructor.roster`, and the layers below that package.
"""
