"""The commands with which a student examines a solution or a failure.

    hunt/, shrink.py       find a failing run, and reduce it to the faults that it needs
    replay/, saved_runs/   repeat a run under the debugger, and show the runs that were saved
    dialogues/             tests one Raft server by playing its peers
    play/, scenario/       drive a cluster by hand, or put it under load and faults
    check_history.py       checks a recorded history for linearizability

A folder with a `plugin.py` starts pytest, and loads that plugin into it to get at the run of a test.

Within `tester`, this folder may import only the layers from `plugin` down.
"""
