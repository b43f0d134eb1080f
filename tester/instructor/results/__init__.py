"""Writes the results of a grading: pages, tables, reports, and uploads for a course system."""
