"""Saves failing runs, so that they can be examined without running them again.

`folder.py` writes a run to .raftlab/failures/TEST-seed-N/, and `find_run.py` finds the run that a command names. If the
run was saved without a recording, `late_recording.py` adds one when a command first needs it.

Within `tester.report`, this folder may import only the layers from `compose` down.
"""
