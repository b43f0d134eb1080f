"""Grades a class: takes the submissions, has them run by `tester.course.grade`, and writes points, pages and tables."""
