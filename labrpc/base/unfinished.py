"""Keeps the owners of suspended greenlets alive, so that the garbage collector never frees such a greenlet.

From Python 3.15 on, the collector frees a suspended greenlet in a cycle. It clears the objects that the greenlet uses,
then resumes it to end it, and the process may crash. So a run that nobody closes stays in memory, as on older Pythons.
"""

from __future__ import annotations

__all__ = ["UNFINISHED"]

UNFINISHED: set[object] = set()
