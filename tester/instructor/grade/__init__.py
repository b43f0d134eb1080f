"""`tester grade`, and the instructor's version of `tester replay`, which repeats a student's graded run.

Start with `command.py`, which reads the class, runs the missing jobs and writes the results. `request.py` has its
options. After the points are written, `record_reports.py` repeats failing runs to add the code to their reports.

Within `tester.instructor`, this folder may import only the layers from `results` and `release` down.
"""
