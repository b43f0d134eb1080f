"""Looks into a single host: `debugger.py` stops it under pdb, and `recorded_inbox.py` replays it without its peers.

Within `labrpc.analysis`, this folder may import only `races`.
"""
