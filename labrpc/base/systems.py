"""Refuses features that need `fork` on Windows, such as servers as processes and the sandbox."""

from __future__ import annotations

import os

from labrpc.errors import UsageError

__all__ = ["CAN_FORK", "demand_fork"]

CAN_FORK = hasattr(os, "fork")
"""False on Windows."""


def demand_fork(what: str, instead: str = "") -> None:
    """Refuses `what` on Windows. `instead` is what works there.

    Raises:
        UsageError: this system cannot fork.
    """
    if not CAN_FORK:
        remedy = f"{instead}, or " if instead else ""
        raise UsageError(f"{what} needs fork(), which Windows lacks; {remedy}run the lab under WSL")
