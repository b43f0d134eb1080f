"""Puts that may take effect after they have returned, for the models of versioned keys.

    put(k, version 1)   attempt 1 ------------------ late ------------------> takes effect
                        attempt 2 --> refused     put(k, version 0) --> OK

In a model each operation takes effect before it returns, also one that ends in MAYBE. So a history needs an operation
of its own for such an attempt, which never returns.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from tester.porcupine.model import Operation

__all__ = ["with_late_puts"]


def with_late_puts(history: Sequence[Operation], retried: Iterable[Operation] | None = None) -> list[Operation]:
    """`history`, and then an operation without a return for each put that may take effect after its return.

    A put gets none if its key was known to have reached its version before: the refusal then shows that the key is
    past it for good. Nor does it get one if the history is too short to reach that version.

    Args:
        history: of `kv_model` or `transaction_model`.
        retried: its puts that were refused after a retry; by default those that ended in MAYBE.
    """
    reached: dict[str, list[tuple[float, int]]] = defaultdict(list)
    for each in history:
        if each.return_time is not None and each.output.err == "OK":
            version = each.output.version if each.input.op == "get" else each.input.version + 1
            reached[each.input.key].append((each.return_time, version))

    def is_ahead(put: Operation) -> bool:
        return 0 < put.input.version < len(history) and not any(
            at <= put.call_time and version >= put.input.version for at, version in reached[put.input.key]
        )

    if retried is None:
        retried = (each for each in history if each.output is not None and each.output.err == "MAYBE")
    ahead = enumerate(filter(is_ahead, retried), 1)
    return [*history, *(Operation(f"{put.client_id}/late{number}", put.input, put.call_time) for number, put in ahead)]
