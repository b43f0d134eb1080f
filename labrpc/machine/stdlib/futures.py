"""Makes the exception of a pool's task visible. Python stores it in the task's future, where nobody may ever look.

The exception becomes an annotation, which ends when some thread retrieves it. So it never fails or changes a run.
"""

from __future__ import annotations

import functools
from collections.abc import Callable
from types import ModuleType
from typing import Any

UNRETRIEVED = "exception in a task"
"""The tag of these annotations."""


def annotate_exceptions(host: Any, module: ModuleType) -> None:
    """Adapts the host's own copy of `concurrent.futures._base`."""
    store = module.Future.set_exception

    def set_exception(future: Any, exception: BaseException | None) -> None:
        if isinstance(exception, Exception) and not host.ended:
            future._lab_annotation = host.annotate_error(UNRETRIEVED, exception)
        store(future, exception)

    def retrieving(method: Callable[..., Any]) -> Callable[..., Any]:
        @functools.wraps(method)
        def retrieve(future: Any, timeout: float | None = None) -> Any:
            try:
                return method(future, timeout)
            finally:
                host.end_annotation(vars(future).pop("_lab_annotation", 0))
                del future  # as in CPython, to break the cycle through the exception's traceback

        return retrieve

    module.Future.set_exception = set_exception
    module.Future.result, module.Future.exception = map(retrieving, (module.Future.result, module.Future.exception))
