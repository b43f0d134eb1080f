"""`tester gradebook`: writes the points into a list that a course system has exported, so that it can be uploaded.

Start with `command.py`. `upload.py` finds each row's points, and `filled_rows.py` decides which rows the upload has.
`written_grades.py` remembers earlier uploads, and `feedback.py` builds each student's comment and report.

Within `tester.instructor`, this folder may import only the layers from `results` and `release` down.
"""
