"""Disks: the persister that servers save to, its write-ahead log on real files, and the simulated file system."""
