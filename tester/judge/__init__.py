"""The judge ends a run as soon as a server or clerk does something that no correct one ever does.

    journal --RaftTrace--> the checks of `raft_judge`, one for each property --> a Verdict
                               +--> durability: was it saved?                      ^
    clerks' results, moves of shards, a job's output --> their rules --------------+

The rules look at messages and applied commands. They never call a running server. docs/rules.md lists them.

Within `tester`, this folder may import only the layers from `trace`, `porcupine` and `programs` down.
"""
