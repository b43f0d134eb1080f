"""Scripted situations, which set up the moments at which one condition decides the safety of Raft or of a service.

    @about(logs.figure_8)      the test has passed --> a new cluster --> the script, on a `Stage` --> the judge

Random faults seldom reach such a moment, and the next heartbeat often repairs the damage. A script therefore chooses
who acts, holds messages back, and silences the leader once the damage is done. It never makes up a message.

Each script states its *aims*, the events without which it has tested nothing. A missed aim costs no points. It tells us
that the script does not work on that design.

To add a script, write a function with `@situation`, state its aims with `Stage.aim`, and name it in a test's `@about`.

    situation.py, stage.py        run a script, and provide its moves
    witness.py                    records what the servers have answered, for the aims
    pre_votes.py                  recognizes the messages of a pre-vote
    holds.py                      holds a thread at each of its locks in turn
    services.py                   the moves for the counter and the store
    votes.py, logs.py, commits.py, snapshots.py, races.py      the scripts for Raft
    answers.py, installs.py       the scripts for answers that change nothing, and for snapshots out of order
    timers.py, resets.py          the scripts for an election timer that must expire, and for one that must not
    saves.py, silences.py         the scripts for slow disks, and for followers that do not answer
    submits.py, service_races.py  the scripts for the services

This folder may import the rest of `tester.clusters`, and the layers below that package.
"""
