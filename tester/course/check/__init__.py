"""`tester check`, and how it reports points from a student's repository."""
