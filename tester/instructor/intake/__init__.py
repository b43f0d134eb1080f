"""Reads what a course system exports: the download of a class, and its lists of students and lateness."""
