"""Puts the report of a failed run together, and renders it as text or as a page.

`evidence.py` reads the verdict and the trace from the journal, and `second_run.py` repeats the run with a recording.
`report.py` turns both into a `Report`, which `short_report.py`, `report_text.py` and `report_page.py` render.

Within `tester.report`, this folder may import only the layers from `drawings` down.
"""
