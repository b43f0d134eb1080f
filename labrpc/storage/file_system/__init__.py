"""The simulated file system of a host.

    open, os, pathlib, … --system calls--> Folder: the host's Tree --DiskChange--> ServerDisk: the coordinator's Tree
                                              ^                                        |
                                              '------- the next start <-- a crash, perhaps with a loss of power

A host runs ahead within a step, so its own tree may hold changes that a crash takes back. The coordinator's tree has
only those that have happened. `labrpc.hosts.code.stdlib.files` builds Python's modules on the system calls.
"""
