"""Builds the `Coordinator` of part 1A, whatever its parameters are called."""

from __future__ import annotations

from mapreduce import Coordinator

__all__ = ["build"]


def build(files: list[str], reduces: int) -> Coordinator:
    return Coordinator(files, reduces)
