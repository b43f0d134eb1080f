"""The exit codes of the commands, and which errors lead to them."""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Iterator

from kvraft.service.client import Refused, Unavailable
from kvraft.service.net.listening import NotYet
from labrpc.errors import HarnessError, UsageError

DONE, FAILED, MISUSE, NOT_DONE = 0, 1, 2, 3
INTERRUPTED = 130


@contextlib.contextmanager
def one_line_errors(*, failure_code: int = FAILED, failure_prefix: str = "") -> Iterator[None]:
    """Turns an exception in the block into one line on stderr, and exits the process.

    A usage error exits with `MISUSE`. A failure exits with `failure_code`, and its line begins with `failure_prefix`.
    `NotYet` also exits with `failure_code`, but has no prefix.
    """
    try:
        yield
    except NotYet as error:
        _exit_with(str(error), failure_code)
    except (UsageError, ValueError) as error:
        _exit_with(str(error), MISUSE)
    except (Unavailable, Refused, HarnessError, OSError) as error:
        _exit_with(f"{failure_prefix}{error}", failure_code)
    except KeyboardInterrupt:
        raise SystemExit(INTERRUPTED) from None


def _exit_with(text: str, code: int) -> None:
    print(f"kvraft: {text}", file=sys.stderr)
    raise SystemExit(code) from None
