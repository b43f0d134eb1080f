"""The simulated file system of a host.

    open, os, pathlib, … --system calls--> Folder: the host's Tree --DiskChange--> ServerDisk: the coordinator's Tree
                                              ^                                        |
                                              '------- the next start <-- a crash, perhaps with a loss of power

Within one step of the simulation, a host runs ahead of the coordinator's clock. So the host's tree may hold changes
that a crash will undo. The coordinator applies each change to its own tree only when its clock reaches that change.
`labrpc.machine.stdlib.files` implements Python's file modules on top of the system calls.

Files, pipes, sockets and the standard streams share one table of descriptors. A sync takes at least 0.2 ms, while other
threads go on. `cluster.shutdown` detaches the files before it calls `kill()`. Timelines show changes under the topics
`file write` and `file sync`, which are not in the journal's hash.

This folder may import the rest of `labrpc.storage`, and the layers below that package.

Differences from Linux, besides those in the manual:

- A server may have 509 open files. Holes in files use space. A full disk cuts a write short; the next raises `ENOSPC`.
- Text is UTF-8 by default, and directories are listed in the order of names.
- `/dev` has only `null`, `stdin`, `stdout` and `stderr`.
- `chown` does nothing. A file has one time, that of its last change. A directory has size 0 and one link.
- `mmap.flush` syncs the whole file. `dbm.open` uses `dbm.dumb`.
- `flock` excludes other open files of the host. `lockf` always succeeds, since a host is one process.
- `sendfile`, `eventfd`, `fwalk`, extended attributes and the like are missing.
- `os.supports_dir_fd` is empty, although `dir_fd` works.
- A wrong type, or a number beyond C's `int`, may give another error or none. `open` and `os.scandir` never warn.
- Standard output is passed on line by line, and closing it does nothing. `input` shows no prompt.
- Replacing a name in `os` does not affect `os` itself, `pathlib` or `shutil`.
- SQLite has no `-shm` file, ignores `PRAGMA mmap_size`, and takes no `vfs=`. Its 'localtime' is the real time zone.
"""
