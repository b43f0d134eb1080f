"""Tracks a course's semester: who the students are, what they handed in and when, and the resulting points.

    downloads/ --matching--> authors --record_work--+
    lists --saved_lists--> lines --listed_lateness--+--> SemesterRecords: the stored facts --+
                             '--> Findings: what the lists leave open, in this command ------+--> standings.derive
    course.toml --todays_rules---------------------------------------------------------------+

Start with `semester.py`, which reads the course's files, and `standings.py`, which derives the grades. Each question
has one owner: `matching` knows who is who, `newest_work` which submission counts, and `whose_work` for whom it counts.

The roster lists the students and the teams. It gives each one a key that never changes, the roster key. A student's
"work" in a part is either a submission or a refusal.

A command changes the records in memory, and stores them only after all its input has proved valid.

Within `tester.instructor`, this folder may import only `platforms`, `spreadsheets` and `course_folder`.
"""
