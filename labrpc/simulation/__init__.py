"""Drives a run: the coordinator, its event loop and clock, and the network between the hosts.

Within `labrpc`, this folder may import only the layers from `storage` down.
"""
