"""Drives a run: the coordinator, its event loop and clock, and the network between the hosts."""
