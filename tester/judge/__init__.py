"""The judge: it ends a run as soon as a server or clerk does what no correct one ever does.

    journal --RaftTrace--> the checks of `raft_judge`, one for each property --> a Verdict
                               +--> durability: was it saved?                      ^
    clerks' results, moves of shards, a job's output --> their rules --------------+

The rules read the messages and what servers apply. They never call a running server. docs/rules.md lists them.
"""
