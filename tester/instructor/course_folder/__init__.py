"""Looks after the folder in which an instructor keeps a course.

It fills in the commands' default options, creates the course's secret, keeps private files out of git, and keeps two
courses in one folder from overwriting each other's results.

This folder may import no other folder of `tester.instructor`.
"""
