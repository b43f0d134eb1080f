"""Runs one graded test on an untrusted submission, with its servers and clerks in a sandbox.

    sandboxed_run(Path("submission"), "test_initial_election", seed=7) --> Verdict(passed, text, journal_hash, ...)

This process is the supervisor, and never executes the submission. docs/sandbox.md lists what the sandbox prevents.
"""

from __future__ import annotations

from pathlib import Path

from msgspec.structs import asdict

from labrpc.errors import HarnessError, UsageError
from labrpc.sandbox.confinement import PROTECTIONS
from labrpc.virtual.untrusted_child import Bounds, harmless
from tester.clusters.run import Options, protections
from tester.engine.attempt import execute
from tester.engine.result import Result
from tester.engine.run_spec import RunSpec
from tester.engine.status import Status

_LONGEST = 1_000


class Verdict(Result, frozen=True):
    """How a run ended, with texts that are safe to print.

    Attributes:
        text: the reason for a failure or a skip, in one line; "" if the run passed.
        detail: further information, such as a traceback or a list of threads.
    """

    passed: bool
    text: str
    detail: str


def require_protections() -> None:
    """Checks that this machine supports every protection of the sandbox.

    Raises:
        UsageError: some are missing. The message names each, with its purpose and the reason why it is missing.
    """
    missing = {name: reason for name, reason in protections().items() if reason}
    if missing:
        lines = (f"  {name} ({PROTECTIONS[name]}): {reason}" for name, reason in missing.items())
        raise UsageError("submissions cannot be sandboxed on this machine; it lacks\n" + "\n".join(lines))


def sandboxed_run(
    solution: Path, test: str, seed: int, *, bounds: Bounds | None = None, allow_unsandboxed: bool = False
) -> Verdict:
    """Runs the graded test `test` on the submission in the folder `solution`.

    Args:
        bounds: limits on the output and the time of the submission's processes.
        allow_unsandboxed: whether to run even if protections are missing; see `tester.clusters.run.protections`.

    Raises:
        UsageError: protections are missing, there is no such test, or the folder has no code.
        HarnessError: the tester or the machine failed, so there is no verdict on the submission.
    """
    if not allow_unsandboxed:
        require_protections()
    options = Options(servers="processes", sandbox=True, solution=solution, bounds=bounds or Bounds())
    with execute(RunSpec(test, seed, options)) as made:
        error = made.error
        if isinstance(error, HarnessError):
            raise error
        detail = str(getattr(error, "detail", ""))
        return Verdict(
            made.status is Status.PASSED, made.skipped or _sentence(error), detail, **asdict(Result.of(made))
        )


def _sentence(error: BaseException | None) -> str:
    if error is None:
        return ""
    text = str(error) or type(error).__name__
    if not isinstance(error, AssertionError):
        text = f"{type(error).__name__}: {text}"
    return harmless(" ".join(text.split()), _LONGEST)
