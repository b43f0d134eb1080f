"""Keeps the owners of suspended greenlets alive, so that the garbage collector never frees such a greenlet.

Python's collector frees a suspended greenlet in a reference cycle. It clears the greenlet's objects and then resumes
the greenlet to end it, which may crash the process.

Preventing this has a price: a run that is never closed stays in memory.
"""

from __future__ import annotations

UNFINISHED: set[object] = set()
