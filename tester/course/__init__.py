"""What students and instructors both need in a course: grading, and updating a lab.

    course.toml --settings/--> tests, seeds, late days ------+
                                                             +--grading/--> jobs --> stored outcomes --> scores
    a folder, archive or repository --submission/--> files --+

`check/` runs these steps on a student's own work, and an instructor's grading runs them on a class, so both give the
same points for the same seeds. The rules always come from the course, and never from a submission.

`update/` is independent of grading. It creates a lab, and later replaces the lab's tests and handouts with corrected
ones, while it keeps the student's code.

Its layers are, from the top: `check`, `update`, `grading`, `submission`, `settings`, and the helpers in `commands.py`.

Within `tester`, this folder may import only the layers from `report` down.
"""
