"""The real-clock modes, with real time and real threads.

With `--servers processes`, the disks are real too, and a crash is a SIGKILL.

Within `labrpc`, this folder may import only the layers from `hosts` down.
"""
