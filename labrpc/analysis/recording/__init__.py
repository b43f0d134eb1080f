"""Records what the code under test does in a repeated run: how its fields change, and which lines cause each event.

    labrpc.compiler.recorded_lines --calls--> host.py --> fields.py --> Recording --> reports and pages

recording.py       the recorded data
host.py            virtual hosts that record
fields.py          finds out which field a write has changed
plain_values.py    reads and formats values without running the code under test
compared_hosts.py  records the states that reports compare, with saved_states.py, machine_states.py and thread_waits.py
raft_samples.py    samples each Raft's fields, from which reports read its role, term and log
discarded_values.py  decides whether a statement has had no effect
grpc_origins.py    follows messages through gRPC, as socket_origins.py follows bytes through TCP
state_copies.py    copies the fields for those comparisons
child_recorder.py  records in a child process, which runs child.py and returns its recording through transfer.py

Recording takes no virtual time, so the run stays the same. Runs that do not record have none of these calls.

Within `labrpc.analysis`, this folder may import only `races`.
"""
