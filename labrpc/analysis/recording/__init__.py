"""Records what the code under test does in a run that is repeated: its fields, and the lines behind each event.

    labrpc.hosts.code.recorded_lines --calls--> host.py --> fields.py --> Recording --> reports and pages

recording.py    what is recorded, and its file
host.py         virtual hosts that record
fields.py       finds out which field a write has changed
plain_values.py reads and shows values without running the code under test

compared_hosts.py records what reports compare: saved_states.py, machine_states.py and thread_waits.py.
state_copies.py copies the fields for them.

Recording takes no virtual time, so the run stays the same. Runs that do not record have none of these calls.
"""
