"""What students and instructors both need in a course: grading, and updating a lab."""
