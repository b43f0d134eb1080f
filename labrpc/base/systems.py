"""On Windows, refuses the features that need `fork`, such as servers as processes and the sandbox."""

from __future__ import annotations

import os

from labrpc.errors import UsageError

CAN_FORK = hasattr(os, "fork")
"""False on Windows."""


def demand_fork(what: str, instead: str = "") -> None:
    """Raises `UsageError` if this system cannot fork. `what` names the feature; `instead` suggests an alternative."""
    if not CAN_FORK:
        remedy = f"{instead}, or " if instead else ""
        raise UsageError(f"{what} needs fork(), which Windows lacks; {remedy}run the lab under WSL")
