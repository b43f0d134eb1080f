"""Runs the tests on submissions, stores their outcomes, and computes scores from them.

    Submission, course.toml --> Jobs --pool or Dask--> Outcomes --> SQLite --> scores

A job is one graded test under one seed on one submission. Its servers run in sandboxed processes on the virtual clock,
so it is the same run on every machine. Each outcome is stored at once, so a grading that was killed can continue.

Within `tester.course`, this folder may import only `submission`, `settings` and `commands`.
"""
