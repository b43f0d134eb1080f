"""The rules that the simulator checks on any code that it runs. A `CodeFault` carries a verdict about one of them.

A verdict's first host is the one at fault. Its `place` is the innermost line of the code under test, if one is known.
Each rule's docstring lists the keys of `Verdict.facts`. A key may be missing if its value would be false or empty.
"""

from __future__ import annotations

from labrpc.base.verdict import Rule

LOST_VALUE = "lost-value"
"""The kind of diagnosis for a value that a message does not carry; see `labrpc.wire.lost_values`."""

NUMBER_IDENTITY = "number-identity"
"""The kind of diagnosis for `is` on a number that may grow; see `labrpc.compiler.identity_tests`."""

RPC_UNDER_LOCK = "rpc-under-lock"
"""The kind of diagnosis for a call to another host by a thread that holds a lock."""

WARNINGS = frozenset(
    {
        LOST_VALUE,
        NUMBER_IDENTITY,
        RPC_UNDER_LOCK,
        "blocked-loop",
        "breach",
        "foreign-release",
        "never-awaited",
        "spinning-task",
        "wait-under-lock",
    }
)
"""The kinds of host diagnosis that are only warnings and do not fail the run."""

STARTS = Rule(
    "starts",
    "The code of every host can be imported, and its constructor does not raise an exception.",
    kind="safety",
    observes="The exception that was raised.",
)
"""Facts: `type` names the exception's class; `is_import_error` is true for a `SyntaxError` or an `ImportError`."""
IS_IMPLEMENTED = Rule(
    "is-implemented", "No function that the test needs raises `NotImplementedError`.", kind="progress"
)
THREADS_SURVIVE = Rule(
    "threads-survive",
    "No thread ends with an uncaught exception.",
    kind="safety",
    observes="The exception that was raised.",
)
"""Facts: `thread` is the thread's name; `type` names the exception's class."""
NO_DEADLOCK = Rule(
    "no-deadlock",
    "Threads never wait for each other's locks in a cycle. A thread that has set no timeout waits at most "
    "two seconds for a lock. This limit does not apply in a test with random faults, or once a test has "
    "started a 30-second fault.",
    kind="progress",
)
NO_SPIN = Rule("no-spin", "No thread computes for a long time without waiting or sleeping.", kind="progress")
"""Facts: `thread` is the thread's name; `in_constructor` is true if the thread is constructing the server or clerk."""
NO_MISUSE = Rule(
    "no-misuse",
    "The code uses the simulator's interfaces in the way that their documentation describes.",
    kind="safety",
    observes="The incorrect call.",
)
CALLS_RETURN = Rule(
    "calls-return",
    "When the test calls one of your methods, the method returns within the test's time limit.",
    kind="progress",
)
"""Facts: `call` is the method's name; `in_constructor` is true if the call waits for a constructor to return."""
HANDLERS_RETURN = Rule(
    "handlers-return",
    "After the faults have stopped, every RPC handler that was called eventually returns.",
    kind="progress",
)
"""Facts: `call` is the method's name."""
NOT_PAUSED = Rule(
    "not-paused", "A test does not wait for a call to a host that the test itself has paused.", kind="progress"
)
"""Facts: `call` is the method's name."""
ENDS_AFTER_KILL = Rule(
    "ends-after-kill", "All the threads of a server finish after `kill()` has been called.", kind="advice"
)
PROCESS_WORKS = Rule(
    "process-works",
    "The process that runs a host stays alive, responds, and stays within the limits of its sandbox.",
    kind="safety",
    observes="Whether the process exits or stops responding, and which resources it uses.",
)
RUN_BUDGET = Rule(
    "run-budget",
    "The total number of bytes that the hosts send, and the real time that they use, stay within the run's limits.",
    kind="progress",
)
"""Facts: `resource` is "bytes" or "wall time". The verdict names the host that used the most."""
FIGURE_2 = Rule(
    "figure-2",
    "The variables `current_term`, `commit_index` and `last_applied` never decrease, and a vote does not change until "
    "the term changes. A violation is always a warning and never fails a test.",
    "Fig. 2",
    kind="advice",
)
"""Facts: `variable` (in snake_case) changed from `old` to `new` at time `at_ns`. See `labrpc.virtual.watch`."""
RUN_LIMIT = Rule(
    "run-limit",
    "A run ends within its time limit, measured on the run's own clock, which is normally simulated.",
    kind="progress",
)
