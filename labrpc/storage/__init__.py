"""Disks: the persister that servers save to, its write-ahead log on real files, and the simulated file system.

Within `labrpc`, this folder may import only the layers from `sharding` down.
"""
