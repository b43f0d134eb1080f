"""Builds the `Coordinator` of part 1A. It passes the arguments by position, so students may name them freely."""

from __future__ import annotations

from mapreduce import Coordinator


def build(files: list[str], reduces: int) -> Coordinator:
    return Coordinator(files, reduces)
