"""Reports failing runs, saves them, and finds them again.

`evidence` turns a run and its error into a verdict, a report, a timeline page and a history. `folder` saves these in
.raftlab/failures/TEST-seed-N/. `find_run` locates a saved run for the commands that show it.
"""
