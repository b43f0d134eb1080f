"""Turns values into bytes: messages, the frames between hosts and the coordinator, and the journal."""
