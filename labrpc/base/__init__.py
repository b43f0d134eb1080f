"""Basics that all parts of the simulator share, such as verdicts, host names and seeded random streams.

Within `labrpc`, this folder may import only `errors`.
"""
