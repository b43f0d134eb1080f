"""Writes what a grading shows: pages, tables, reports, and uploads for a course system."""
