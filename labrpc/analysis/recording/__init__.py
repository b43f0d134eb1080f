"""Records what the code under test does in a run that is repeated: its fields, and the lines behind each event.

    labrpc.hosts.code.recorded_lines --calls--> host.py --> fields.py --> Recording --> reports and pages

recording.py    what is recorded, and its file
host.py         virtual hosts that record
fields.py       finds out which field a write has changed
plain_values.py reads and shows values without running the code under test

Recording takes no virtual time, so the run stays the same. Runs that do not record have none of these calls.
"""
