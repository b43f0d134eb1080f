"""Retries a real-clock run whose timeout may be due to an overloaded machine.

Other failures always count, even on a slow machine: a broken rule of the paper, a dead thread, or a wrong history.
"""

from __future__ import annotations

from labrpc.errors import CodeFault, HarnessStalled, InvariantViolation
from tester.clusters.run import Run
from tester.engine.attempt import Attempt, execute
from tester.judge.linearizability import NotLinearizable

MOST_STALL_NS = 250_000_000
"""The machine counts as overloaded if the harness stalls for longer. A clerk waits longer than this to retry."""

MOST_LOST_NS = 50_000_000
"""The machine counts as overloaded if a server waits longer than this for a CPU within a quarter second.

A heartbeat that is only this late starts no election.
"""

MOST_TRIES = 4


def judge_fairly(attempt: Attempt) -> str:
    """Reruns a test that failed on the real clock if an overloaded machine may be the cause. Updates `attempt`.

    If the machine is too busy on every try, the attempt ends with `HarnessStalled`, which is not a verdict. Returns a
    warning about the reruns, or "" if there were none.
    """
    run = attempt.run
    if attempt.error is None or not run.options.is_real:
        return ""
    attempt.error = first = fair_verdict(run, attempt.error)
    tries = 1
    while isinstance(attempt.error, HarnessStalled) and tries < MOST_TRIES:
        tries += 1
        attempt.replace_by(execute(attempt.spec, attempt.test))
        attempt.error = attempt.error and fair_verdict(attempt.run, attempt.error)
    more = "once more" if tries == 2 else f"{tries - 1} times more"
    return "" if tries == 1 else f"{first}; so the test was run {more}"


def fair_verdict(run: Run, error: BaseException) -> BaseException:
    """Returns `HarnessStalled` if `error` may be a timeout and the machine was overloaded.

    Otherwise returns `error`.
    """
    if not _may_be_timeout(error):
        return error
    clocks = [cluster.coordinator.clock for cluster in run.clusters]
    stall = max((clock.stall for clock in clocks), key=lambda delay: delay.length_ns)
    lost = max((clock.lost for clock in clocks), key=lambda delay: delay.length_ns)
    if stall.length_ns > MOST_STALL_NS:
        fault = f"the tester itself was stalled for {stall.length_ns / 1e9:.1f} s at {stall.at_ns / 1e9:.1f} s"
    elif lost.length_ns > MOST_LOST_NS:
        fault = f"processes had to wait {lost.length_ns / 1e6:.0f} ms for a processor at {lost.at_ns / 1e9:.1f} s"
    else:
        return error
    text = str(error).strip().partition("\n")[0]
    return HarnessStalled(
        f"{fault}: the machine is overloaded, or this process was stopped; run the test again under less load "
        f"(the test's own verdict was: {text})"
    )


def _may_be_timeout(error: BaseException) -> bool:
    if isinstance(error, CodeFault):
        return error.is_overdue
    return isinstance(error, AssertionError) and not isinstance(error, InvariantViolation | NotLinearizable)
