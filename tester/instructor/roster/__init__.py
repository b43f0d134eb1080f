"""Tracks a course's semester: who the students are, what they handed in and when, and the resulting points.

    downloads/ --matching--> roster keys --> SemesterRecords (stored) --+
                                                                        +--> derive --> tables, reports, uploads
    course.toml, exceptions.csv -----------> today's rules -------------+       '--> what has changed, and why

The roster lists the students and the teams. It gives each one a key that never changes, the roster key. A student's
"work" in a part is either a submission or a refusal.

A command changes the records in memory, and stores them only after all its input has proved valid.

Within `tester.instructor`, this folder may import only `platforms`, `spreadsheets` and `course_folder`.
"""
