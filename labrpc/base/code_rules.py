"""The rules that the simulator checks on any code that it runs. A `CodeFault` carries a verdict about one of them.

A verdict's first host is the one at fault. Its `place` is the innermost line of the code under test, if one is known.
Each rule's docstring lists the keys of `Verdict.facts`. A key may be missing if its value would be false or empty.
"""

from __future__ import annotations

from labrpc.base.verdict import Rule

__all__ = [
    "CALLS_RETURN",
    "ENDS_AFTER_KILL",
    "FIGURE_2",
    "HANDLERS_RETURN",
    "IS_IMPLEMENTED",
    "NOT_PAUSED",
    "NO_DEADLOCK",
    "NO_MISUSE",
    "NO_SPIN",
    "PROCESS_WORKS",
    "RUN_BUDGET",
    "RUN_LIMIT",
    "STARTS",
    "THREADS_SURVIVE",
    "WARNINGS",
]

WARNINGS = frozenset(
    {"blocked-loop", "breach", "foreign-release", "never-awaited", "rpc-under-lock", "spinning-task", "wait-under-lock"}
)
"""The kinds of host diagnosis that are only warnings and do not fail the run."""

STARTS = Rule(
    "starts",
    "A host's code can be imported, and its constructor raises no exception.",
    kind="safety",
    observes="The exception.",
)
"""Facts: `type` names the exception's class; `is_import_error` is true for a `SyntaxError` or an `ImportError`."""
IS_IMPLEMENTED = Rule("is-implemented", "No function that a test needs raises `NotImplementedError`.", kind="progress")
THREADS_SURVIVE = Rule("threads-survive", "No thread ends with an exception.", kind="safety", observes="The exception.")
"""Facts: `thread` is the thread's name; `type` names the exception's class."""
NO_DEADLOCK = Rule(
    "no-deadlock", "No thread waits for a lock in a cycle, or for more than two seconds.", kind="progress"
)
NO_SPIN = Rule("no-spin", "No thread computes for long without waiting or sleeping.", kind="progress")
"""Facts: `thread` is the thread's name; `in_constructor` is true if the thread is constructing the server or clerk."""
NO_MISUSE = Rule(
    "no-misuse", "The code uses the lab's interfaces as they are documented.", kind="safety", observes="The call."
)
CALLS_RETURN = Rule("calls-return", "A call from the test returns in time.", kind="progress")
"""Facts: `call` is the method's name; `in_constructor` is true if the call waits for a constructor to return."""
HANDLERS_RETURN = Rule("handlers-return", "Once nothing fails any more, every handler returns.", kind="progress")
"""Facts: `call` is the method's name."""
NOT_PAUSED = Rule("not-paused", "A test waits for no host that it has paused.", kind="progress")
"""Facts: `call` is the method's name."""
ENDS_AFTER_KILL = Rule("ends-after-kill", "All threads of a server return after `kill()`.", kind="advice")
PROCESS_WORKS = Rule(
    "process-works",
    "A host's process stays alive, answers, and keeps the limits of its sandbox.",
    kind="safety",
    observes="The process's exit, silence or use of resources.",
)
RUN_BUDGET = Rule(
    "run-budget", "All hosts together send no more bytes, and take no more wall time, than a run may.", kind="progress"
)
"""Facts: `resource` is "bytes" or "wall time". The verdict names the host that used the most."""
FIGURE_2 = Rule(
    "figure-2",
    "`current_term`, `commit_index` and `last_applied` never fall, and a vote stays until the term changes. "
    "A breach is a warning: it fails no test.",
    "Fig. 2",
    kind="advice",
)
"""Facts: `variable` (in snake_case) changed from `old` to `new` at time `at_ns`. See `labrpc.virtual.watch`."""
RUN_LIMIT = Rule("run-limit", "A run ends within its limit of time on its own clock.", kind="progress")
