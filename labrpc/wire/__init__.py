"""Turns values into bytes: messages, the frames between hosts and the coordinator, and the journal.

Within `labrpc`, this folder may import only `base` and `errors`.
"""
