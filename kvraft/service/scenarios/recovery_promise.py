"""Judges whether the service answered again in time after each fault."""

from __future__ import annotations

from collections.abc import Sequence

from tester.load.outcome import Promise
from tester.load.recoveries import Happened

CLIENT_SECONDS = 0.5
"""A client waits this long before it tries another node, so it cannot observe a faster recovery."""


def promise_of_recovery(
    happened: Sequence[Happened],
    held_up: Sequence[tuple[float, float]],
    *,
    limit: float,
    timeouts: float,
    answered: int,
    was_stopped: bool,
) -> Promise:
    """Judges whether the cluster answered again in time after each fault. Call `judge_recoveries` first.

    Args:
        held_up: the proxy's stalls, as (start, duration). If every late recovery coincides with a long stall, the
            machine may be to blame, and the property is undecided.
        limit: seconds that a recovery may take; `timeouts` is the same in election timeouts.
        answered: how many operations were answered in the whole run.
        was_stopped: whether the run was ended early, so that recoveries from the last faults may be missing.
    """
    name = "recovered in time"
    if late := [fault for fault in happened if fault.is_late]:
        first = late[0]
        took = "never" if first.recovery is None else f"after {first.recovery:.2f} s"
        detail = f"{first.text}, at {first.began:.1f} s: answered {took}, {limit:.1f} s are allowed"
        # If the proxy was held up as well, the delay may be the machine's fault.
        if all(held_up_for(fault, held_up, limit) > limit / 4 for fault in late):
            detail += "; but the machine held the proxy up meanwhile, so that this may be its fault: run it again"
            return Promise(name, None, detail)
        return Promise(name, False, detail)
    if not answered:
        return Promise(name, False, "no operation was answered at all")
    if not happened:
        return Promise(name, None, "the run ended before the first fault")
    seen = [fault.recovery for fault in happened if fault.recovery is not None]
    unseen = len(happened) - len(seen)
    if not seen or (unseen and not was_stopped):
        return Promise(
            name, None, f"after {unseen} of {len(happened)} faults nothing was answered until the load ended"
        )
    detail = f"answers again within {limit:.1f} s ({timeouts:g} election timeouts) of each fault"
    detail += f"; the slowest took {max(seen):.2f} s"
    return Promise(name, True, detail + (f"; the run ended before {unseen} could be judged" if unseen else ""))


def held_up_for(happened: Happened, held_up: Sequence[tuple[float, float]], limit: float) -> float:
    """Returns how many seconds the proxy was stalled between the beginning of a fault and the deadline for recovery.

    If the cluster recovered late, stalls up to the actual recovery count too.
    """
    end = happened.ended + max(limit, happened.recovery or 0.0)
    return sum(max(min(at + seconds, end) - max(at, happened.began), 0.0) for at, seconds in held_up)
