"""Failing runs: their reports, the files that are kept of them, and the commands that show them again.

run + error --evidence--> verdict, report, timeline page, history --folder--> .raftlab/failures/TEST-seed-N/
                                                                   --find_run--> the commands that look at it again
"""
